using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;
using static RaftActors.Features.Messaging.MessageData;

namespace RaftActors.Features.Deployments;

/// <summary>
/// The data of a <see cref="DeploymentMessage"/> after its numbers, as <see cref="BinaryWriter"/> writes it:
/// little-endian, and text as UTF-8 after its length in groups of 7 bits. A list is its count 4 and its items. Readers ignore what follows.
/// </summary>
/// <remarks>
/// Poll: text, list of texts. Report: node 4, holds 1, format 1, text, the decision's number 8, list of keys 8, list of members,
/// the doubt as text and the list of migrations, without what is empty at the end.
/// Migration: label as text, stage 1, age in ticks 8, error as text, is decided 1, catalog as text.
/// Member: stream 4, node 4, text, key 8, version 4, schema hash 8, gap 1, is current 1, two lists of nodes 4, text, has stopped 1,
/// class as text, is learner 1.
/// </remarks>
internal static class DeploymentBody
{
    public static byte[] Encode(DeploymentPoll poll) => Write(to =>
    {
        to.Write(poll.WaitsFor);
        WriteList(to, poll.Asked, to.Write);
    });

    public static byte[] Encode(NodeReport node) => Write(to =>
    {
        to.Write(node.Id.Value);
        to.Write(node.Holds);
        to.Write(node.Format);
        to.Write(node.Trouble);
        to.Write(node.Latest.Number);
        WriteList(to, node.Latest.Builds, to.Write);
        WriteList(to, node.Members, member =>
        {
            to.Write(member.Stream.Value);
            to.Write(member.Node.Value);
            to.Write(member.Label);
            to.Write(member.Key);
            to.Write(member.Version);
            to.Write(member.SchemaHash);
            to.Write((byte)member.Gap);
            to.Write(member.IsCurrent);
            WriteList(to, member.Required, id => to.Write(id.Value));
            WriteList(to, member.Optional, id => to.Write(id.Value));
            to.Write(member.Trouble);
            to.Write(member.HasStopped);
            to.Write(member.Class);
            to.Write(member.IsLearner);
        });
        if (node.Doubt.Length > 0 || !node.Migrations.IsEmpty)
        {
            to.Write(node.Doubt);
        }

        if (!node.Migrations.IsEmpty)
        {
            WriteList(to, node.Migrations, migration =>
            {
                to.Write(migration.Label);
                to.Write((byte)migration.Stage);
                to.Write(migration.Age.Ticks);
                to.Write(migration.Error);
                to.Write(migration.IsDecided);
                to.Write(migration.Catalog);
            });
        }
    });

    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (1, [var round, var origin, var isReleased, ..]) => Read(
            fields.Data, from => new DeploymentPoll(origin, round, isReleased == 1, from.ReadString(), ReadList(from, from.ReadString))),
        (15, [var round, var origin, var reporter, ..]) =>
            Read(fields.Data, from => new DeploymentReport(origin, round, reporter, ReadNode(from))),
        _ => null,
    };

    private static NodeReport ReadNode(BinaryReader from) => new(
        new NodeId(from.ReadUInt32()),
        from.ReadBoolean(),
        from.ReadByte(),
        from.ReadString(),
        new Finalization(from.ReadInt64(), ReadList(from, from.ReadInt64)),
        ReadList(from, () => ReadMember(from)))
    {
        Doubt = from.BaseStream.Position < from.BaseStream.Length ? from.ReadString() : "",
        Migrations = from.BaseStream.Position < from.BaseStream.Length ? ReadList(from, () => ReadMigration(from)) : [],
    };

    private static MigrationSurvey ReadMigration(BinaryReader from) =>
        new(from.ReadString(), (MigrationStage)from.ReadByte(), new TimeSpan(from.ReadInt64()), from.ReadString(), from.ReadBoolean())
        {
            Catalog = from.ReadString(),
        };

    private static MemberSurvey ReadMember(BinaryReader from) =>
        new(new StreamId(from.ReadUInt32()), new NodeId(from.ReadUInt32()), from.ReadString())
        {
            Key = from.ReadInt64(),
            Version = from.ReadInt32(),
            SchemaHash = from.ReadInt64(),
            Gap = (BuildGap)from.ReadByte(),
            IsCurrent = from.ReadBoolean(),
            Required = ReadList(from, () => new NodeId(from.ReadUInt32())),
            Optional = ReadList(from, () => new NodeId(from.ReadUInt32())),
            Trouble = from.ReadString(),
            HasStopped = from.ReadBoolean(),
            Class = from.ReadString(),
            IsLearner = from.ReadBoolean(),
        };
}
