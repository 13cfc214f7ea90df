using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The founding membership and the identity of a restored stream. Every node of the new cluster derives the same.</summary>
internal static class RestoredMembership
{
    /// <summary>
    /// The founding membership of a restored stream that no catalog places. Its members come from the restore's options, or else the
    /// stream's settings, or else they are all configured nodes.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The members are impossible, or the cluster does not include this node.</exception>
    public static StreamMembership Of(StreamBackup stream, NodeId node, RaftSettings settings, RestoreOptions options)
    {
        ConfiguredStream? configured = settings.Streams.FirstOrDefault(s => s.Id == stream.Id);
        ImmutableArray<Member> members = [.. settings.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))];
        QuorumRule quorum = QuorumRule.Majority;
        if (!options.Members.IsDefault)
        {
            members = options.Members;
        }
        else if (configured is not null)
        {
            members = MemberSettings.Read(configured.Section, configured.Path, members);
            (quorum, members) = QuorumSettings.Read(configured.Section, configured.Path, members);
        }

        bool joins = configured?.Section.HasPath("join") == true
            ? new SettingsReader(configured.Section, configured.Path).Switch("join")
            : settings.Join;
        if (joins)
        {
            throw new RaftConfigurationException(
                "join", "on", "must be off for a restore: a node that joins starts empty and gets its data from the others");
        }

        if (!members.Any(m => m.Id == node))
        {
            throw new RaftConfigurationException($"stream {stream.Label}.members", null, $"must contain this node, node {node}");
        }

        return options.StreamMembers?.GetValueOrDefault(stream.Id) is { IsDefault: false } own
            ? Of(stream, own, QuorumRule.Majority, options.Label)
            : Of(stream, members, quorum, options.Label);
    }

    /// <summary>
    /// Validates the members and the quorum rule of a restored stream, and returns them as a membership with its new identity.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The members are impossible.</exception>
    public static StreamMembership Of(StreamBackup stream, ImmutableArray<Member> members, QuorumRule quorum, string? label)
    {
        string key = $"stream {stream.Label}.members";
        try
        {
            StreamMembership membership = new([.. members.OrderBy(m => m.Id)], default, quorum)
            {
                Identity = IdentityOf(stream, members, label),
            };
            string? problem = membership.Voters.IsEmpty ? "must contain a voter" : quorum.WhyImpossible(members);
            if (problem is not null)
            {
                throw new RaftConfigurationException(key, null, problem);
            }

            return membership;
        }
        catch (ArgumentException e)
        {
            throw new RaftConfigurationException(key, null, e.Message, e);
        }
    }

    /// <summary>
    /// Derives a restored stream's new identity from its backup, its members and the label, so that all nodes get the same. It is not left
    /// to the first leader, because a member without an identity would adopt that of an old node which reaches it first. Nodes that are
    /// restored by different releases must agree, so this hash is part of the format.
    /// </summary>
    internal static StreamIdentity IdentityOf(StreamBackup stream, IEnumerable<Member> members, string? label)
    {
        string nodes = string.Join(',', members.Select(m => m.Id).Order());
        byte[] hash = Encoding.UTF8.GetBytes($"{stream.BackupId:N} {stream.Id} {nodes} {label}");
        StreamIdentity identity;
        do
        {
            hash = SHA256.HashData(hash);
            identity = StreamIdentity.Draw(BinaryPrimitives.ReadUInt64LittleEndian(hash));
        }
        while (identity == stream.Identity);
        return identity;
    }
}
