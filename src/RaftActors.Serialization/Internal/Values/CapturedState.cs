using System.Reflection;
using Akka.Actor;

namespace RaftActors.Internal.Values;

/// <summary>
/// A state as it was at one moment. Capturing is fast; encoding, reading back and digesting can follow on another thread while the state
/// changes, and give what they would have given at that moment. One thread at a time.
/// </summary>
internal sealed class CapturedState
{
    // A state below both limits is encoded in about the time that starting a thread takes.
    private const int SmallBytes = 64 << 10;
    private const int SmallInstances = 4096;

    private readonly object _state;
    private readonly Shape _declared;
    private readonly ExtendedActorSystem _system;
    private readonly GraphCapture _capture;

    private CapturedState(object state, Shape declared, ExtendedActorSystem system, GraphCapture capture) =>
        (_state, _declared, _system, _capture) = (state, declared, system, capture);

    /// <inheritdoc cref="GraphCapture.HasMadeParts"/>
    public bool HasMadeParts => _capture.HasMadeParts;

    /// <summary>Null if the state can only be encoded while nothing changes it.</summary>
    /// <param name="state">The state.</param>
    /// <param name="declared">Its declared type.</param>
    /// <param name="system">Names actor references.</param>
    /// <param name="withValues">False is enough for the argument of <see cref="Digest"/>.</param>
    public static CapturedState? Of(object state, Shape declared, ExtendedActorSystem system, bool withValues = true) =>
        declared is not JsonNetShape && GraphCapture.Of(state, withValues) is { } capture ? new(state, declared, system, capture) : null;

    public static bool IsLarge(int bytes) => bytes > SmallBytes;

    /// <summary>Whether encoding it is worth a thread. The size of its immutable parts shows only by writing the first of them.</summary>
    public bool IsLarge()
    {
        if (_capture.Count > SmallInstances)
        {
            return true;
        }

        using ValueWriter writer = Rent(ValueUse.Comparison, null);
        return writer.Exceeds(_state, _declared, SmallBytes);
    }

    /// <summary>Encodes the state piece by piece and reads it back. The bytes count only if this returns.</summary>
    /// <param name="write">Gets the bytes, which are valid only during the call.</param>
    /// <param name="cancellation">Ends the work.</param>
    /// <exception cref="RaftSerializationException">It cannot be encoded, or does not read back equal.</exception>
    public void WriteTo(Action<ReadOnlyMemory<byte>> write, CancellationToken cancellation)
    {
        VerifiedRuns runs = new(write, _system, cancellation);
        using ValueWriter writer = Rent(ValueUse.State, _capture.IsDivisible ? runs : null);
        ReadOnlyMemory<byte> rest = Write(writer);
        bool isVerified = false;
        try
        {
            if (runs.AreEqual)
            {
                ReadBack(rest, writer);
                isVerified = true;
            }
        }
        catch (RaftActorsException) when (runs.HasRuns)
        {
            // Decided below.
        }

        // The pieces can only accept a state. Whether and why it is refused is decided on the whole.
        if (!isVerified)
        {
            Encode();
        }

        runs.Complete(rest);
    }

    /// <summary>All bytes at once, read back.</summary>
    /// <exception cref="RaftSerializationException">It cannot be encoded, or does not read back equal.</exception>
    public byte[] Encode()
    {
        using ValueWriter writer = Rent(ValueUse.State, null);
        ReadOnlyMemory<byte> bytes = Write(writer);
        ReadBack(bytes, writer);
        return bytes.ToArray();
    }

    /// <summary>Lets a translation see the state, without keeping the bytes.</summary>
    public void Survey(Translation translation, CancellationToken cancellation)
    {
        using ValueWriter writer = Rent(ValueUse.State, new ItemRuns(cancellation));
        writer.Translation = translation;
        Write(writer);
    }

    /// <inheritdoc cref="Translation.Write"/>
    public byte[] Translate(Translation translation)
    {
        using ValueWriter writer = Rent(ValueUse.State, null);
        writer.Translation = translation;
        return Write(writer).ToArray();
    }

    /// <summary>The same as <see cref="ValueCodec.Digest(Func{object}, Shape, FinalizedForm, DigestLayout)"/>.</summary>
    /// <param name="earlier">What the call of <c>Save</c> before this one returned; null if the state keeps every part.</param>
    /// <param name="cancellation">Ends the work.</param>
    /// <param name="form">Its names count, and only the members that it has; null for this build's.</param>
    /// <param name="layout">Is filled in.</param>
    public ulong? Digest(CapturedState? earlier, CancellationToken cancellation, FinalizedForm? form = null, DigestLayout? layout = null)
    {
        try
        {
            using ValueWriter? first = earlier?.Rent(ValueUse.Comparison, null);
            first?.Discover(earlier!._state, _declared);
            ValueDigest digest = new(EqualityMode.Content);
            using ValueWriter writer = Rent(ValueUse.Comparison, new DigestedRuns(digest, cancellation));
            writer.Order = new SequenceOrder(first?.Seen, layout);
            writer.Translation = form is null ? null : new Translation(form, ValueUse.Comparison);
            return digest.Compute(Write(writer).Span);
        }
        catch (RaftSerializationException)
        {
            return null;
        }
    }

    private ValueWriter Rent(ValueUse use, ItemRuns? runs)
    {
        ValueWriter writer = ValueWriter.Rent(_system, use);
        (writer.Capture, writer.Runs) = (_capture, runs);
        return writer;
    }

    private ReadOnlyMemory<byte> Write(ValueWriter writer)
    {
        try
        {
            writer.WriteRoot(_state, _declared);
            return writer.Written;
        }
        catch (RaftSerializationException) when (writer.Runs?.Failure is { } failure)
        {
            failure.Throw();
            throw;
        }
    }

    private void ReadBack(ReadOnlyMemory<byte> bytes, ValueWriter writer)
    {
        List<FieldInfo> subscriptions = Subscriptions.Among(_capture.Handlers, writer.Seen);
        ValueFormat.ReadBack(bytes, _state.GetType(), _declared, subscriptions, _system);
    }

    private sealed class DigestedRuns(ValueDigest digest, CancellationToken cancellation) : ItemRuns(cancellation)
    {
        protected override void OnRun(ReadOnlyMemory<byte> written, int start, Shape first, Shape? second) =>
            digest.AddRun(start, AsArray(written, start).Span);
    }
}
