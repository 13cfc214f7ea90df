using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>Writes an encoded command or query again, in its envelopes, so that the finalized build reads it.</summary>
internal static class FinalizedRequests
{
    /// <summary>The request without its envelopes.</summary>
    public static ReadOnlyMemory<byte> ValueIn(ReadOnlyMemory<byte> request) =>
        CommandVersion.Unwrap(CommandEnvelope.TryRead(request)?.Command ?? request);

    /// <summary>Null if the request can stay as it is. The bytes of other serializers always do.</summary>
    /// <param name="request">The request.</param>
    /// <param name="declared">The type of the stream's commands, or of any value for a query.</param>
    /// <param name="form">Null only checks that this build can read the request.</param>
    /// <param name="system">Resolves actor references.</param>
    /// <param name="isExact">False drops the members that the finalized build lacks, whatever their values.</param>
    /// <param name="isTimer">It was scheduled by this build, or by one that was finalized before it.</param>
    /// <exception cref="NotFinalizedException">The finalized build has no form for it.</exception>
    /// <exception cref="NewerVersionNeededException">It names something that this build does not have.</exception>
    /// <exception cref="InvalidDataException">This build cannot read it.</exception>
    public static byte[]? Rewrite(
        ReadOnlyMemory<byte> request,
        Shape declared,
        FinalizedForm? form,
        ExtendedActorSystem system,
        bool isExact = true,
        bool isTimer = false)
    {
        ReadOnlyMemory<byte> original = ValueIn(request);
        if (original.Span is not [ValueFormat.Kind, ..])
        {
            return null;
        }

        object value = ValueFormat.Decode(original, declared, ValueUse.Request, system);
        if (form is null)
        {
            return null;
        }

        Translation translation = new(form, ValueUse.Request);
        byte[] translated = translation.Write(value, declared, system);
        if (translation.Lack is { } lack)
        {
            throw NotFinalizedException.OfCommand(lack);
        }

        // A client may run a build that was never finalized, such as the one that this build is a fix for.
        bool mayBeUnfinalized = form.IsRecorded && !isTimer;
        if ((!translation.IsChanged && !mayBeUnfinalized) || original.Span.SequenceEqual(translated)
            || ValueDigest.WithFullNames(translated) == ValueDigest.WithFullNames(original.Span))
        {
            return null;
        }

        byte[] own = ValueFormat.Write(value, declared, ValueUse.Request, system);
        if (isExact && translation.Loss(translated, own, declared, system) is { } loss)
        {
            return form.IsRecorded ? throw NotFinalizedException.OfCommand(loss) : null;
        }

        // A request of an earlier build may hold more than this build reads, such as a member that was removed.
        bool isOwn = KeyedCommand.DigestOf(original.Span) == KeyedCommand.DigestOf(own);
        return isOwn || (mayBeUnfinalized && !translation.IsCompatible(translated, original.Span))
            ? [.. request.Span[..^original.Length], .. translated]
            : null;
    }
}
