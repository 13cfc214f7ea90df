using RaftActors.Features.Commands;

namespace RaftActors.Features.Readers;

/// <summary>The events of one command, each list as consecutive blocks.</summary>
/// <param name="Index">The command's index.</param>
/// <param name="Events">What the build that was finalized at that index reads. It may be empty if there are early ones.</param>
/// <param name="Early">The whole list as the build that was being deployed has emitted it; null unless that has more.</param>
internal readonly record struct CommandEvents(long Index, byte[] Events, byte[]? Early = null)
{
    public int Length => Events.Length + (Early?.Length ?? 0);

    /// <summary>For a reader that chooses. No event is empty, so an empty block separates the lists.</summary>
    public byte[] Both => Early is null ? Events : [.. Events, 0, .. Early];

    /// <summary>The leader's flag that lets the commands which it writes now have early events.</summary>
    public static byte StampFlag(FeatureContext leader) =>
        leader.Rules.AtEnd.Schema.AsSpan() is [_, ..] finalized && !finalized.SequenceEqual(leader.Machine.Schema.AsSpan())
            ? CommandEnvelope.Unfinalized
            : (byte)0;
}
