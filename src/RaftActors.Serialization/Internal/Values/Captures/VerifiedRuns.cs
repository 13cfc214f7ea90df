using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values.Captures;

/// <summary>Passes the bytes of a snapshot on as they are written, and reads each run back.</summary>
internal sealed class VerifiedRuns(Action<ReadOnlyMemory<byte>> write, ExtendedActorSystem system, CancellationToken cancellation)
    : ItemRuns(cancellation)
{
    private readonly Dictionary<(Shape First, Shape? Second), RunShape> _shapes = [];
    private int _passedOn;

    public bool HasRuns { get; private set; }

    /// <summary>Every run has read back equal.</summary>
    public bool AreEqual { get; private set; } = true;

    /// <summary>Passes on what follows the last run.</summary>
    public void Complete(ReadOnlyMemory<byte> written) => write(written[_passedOn..]);

    protected override void OnRun(ReadOnlyMemory<byte> written, int start, Shape first, Shape? second)
    {
        if (!_shapes.TryGetValue((first, second), out RunShape? shape))
        {
            _shapes[(first, second)] = shape = new(first, second);
        }

        AreEqual = AreEqual && ReadsBack(AsArray(written, start), shape);
        write(written[_passedOn..]);
        (_passedOn, HasRuns) = (start, true);
    }

    private bool ReadsBack(ReadOnlyMemory<byte> run, RunShape shape)
    {
        try
        {
            object items = new ValueReader(run, system, ValueUse.Comparison).ReadRoot(shape);
            using ValueWriter writer = ValueWriter.Rent(system, ValueUse.Comparison);
            ReadOnlySpan<byte> again = writer.WriteRoot(items, shape);
            int json = again.IndexOf(ValueFormat.Separator) + 1;
            return again[json..].SequenceEqual(run.Span)
                || ValueDigest.Of(again, EqualityMode.Exact) == ValueDigest.Of([.. again[..json], .. run.Span], EqualityMode.Exact);
        }
        catch (Exception e) when (e is InvalidDataException or RaftActorsException)
        {
            return false;
        }
    }

    private sealed class RunShape(Shape first, Shape? second) : Shape(typeof(List<object?>))
    {
        public override void Write(ValueWriter writer, object value) => writer.WriteItems((List<object?>)value, first, second);

        public override object Read(ref Utf8JsonReader json, ValueReader reader) => reader.ReadItems(ref json, first, second);
    }
}
