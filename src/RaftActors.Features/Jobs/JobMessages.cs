using RaftActors.Features.Messaging;
using static RaftActors.Features.Messaging.MessageData;

namespace RaftActors.Features.Jobs;

/// <summary>What a member does with a job that it has. The numbers are part of the wire format.</summary>
internal enum JobPhase : byte
{
    /// <summary>The member cannot run it: it is shutting down, its state has failed, or an abandoned run has not returned.</summary>
    Unavailable = 0,

    /// <summary>The application has not finished its start.</summary>
    Starting = 1,

    /// <summary>The member would run it.</summary>
    Waiting = 2,

    Running = 3,

    /// <summary>The run is cancelled, and has not ended yet.</summary>
    Finishing = 4,
}

/// <summary>One job of a member.</summary>
/// <param name="Name">The job.</param>
/// <param name="Ticket">Identifies one wait and the run that follows it, so that an old grant starts nothing.</param>
/// <param name="Phase">What the member does with the job.</param>
/// <param name="WritesIn">See <see cref="IJobRun.WritesIn"/>; zero without a run.</param>
internal sealed record JobState(string Name, long Ticket, JobPhase Phase, Term WritesIn)
{
    public bool HasRun => Phase is JobPhase.Running or JobPhase.Finishing;
}

/// <summary>The leader's permission for one ticket to run and to write, for the rest of its term.</summary>
/// <param name="Name">The job.</param>
/// <param name="Ticket">See <see cref="JobState.Ticket"/>.</param>
/// <param name="After">The member applies this entry before it starts, so that the run sees all that its predecessor has written.</param>
/// <param name="IsRecalled">The run is to finish, because the job moves.</param>
internal sealed record JobGrant(string Name, long Ticket, LogIndex After, bool IsRecalled);

/// <summary>To the leader: all jobs of the sender. It is repeated until orders name its revision.</summary>
/// <param name="Incarnation">See <see cref="IJobHost.Incarnation"/>.</param>
/// <param name="Revision">Rises with each change, from 1.</param>
/// <param name="NeedsTerm">A run has ended with a write that may still be applied in this term.</param>
/// <param name="Jobs">The jobs.</param>
internal sealed record JobReport(long Incarnation, long Revision, bool NeedsTerm, JobState[] Jobs) : ReplicaMessage
{
    public JobState? Find(string job) => Array.Find(Jobs, state => state.Name == job);

    public override MessageFields Encode() =>
        new(13, [JobMessages.Report, Incarnation, Revision, NeedsTerm ? 1 : 0], Write(WriteJobs));

    private void WriteJobs(BinaryWriter to) => WriteList(to, Jobs, job =>
    {
        to.Write(job.Name);
        to.Write(job.Ticket);
        to.Write((byte)job.Phase);
        to.Write(job.WritesIn.Value);
    });
}

/// <summary>From the leader: all grants of the receiver, which answers unless they name its current report.</summary>
/// <param name="Incarnation">That of the receiver's latest report in this term; 0 if there is none.</param>
/// <param name="Revision">That of the same report; 0 to ask for a new one.</param>
/// <param name="Grants">The grants.</param>
/// <param name="Known">
/// Which member has which job, so that the next leader misses a job whose members are all down. In a catalog's own stream, each member
/// that has reported is also listed with <see cref="NoOtherJob"/>.
/// </param>
internal sealed record JobOrders(long Incarnation, long Revision, JobGrant[] Grants, (NodeId Member, string Job)[] Known) : ReplicaMessage
{
    /// <summary>In place of a job's name: the member has no other jobs than those that are listed.</summary>
    public const string NoOtherJob = "";

    public override MessageFields Encode() => new(13, [JobMessages.Orders, Incarnation, Revision], Write(WriteLists));

    private void WriteLists(BinaryWriter to)
    {
        WriteList(to, Grants, grant =>
        {
            to.Write(grant.Name);
            to.Write(grant.Ticket);
            to.Write(grant.After.Value);
            to.Write(grant.IsRecalled);
        });
        WriteList(to, Known, known =>
        {
            to.Write(known.Member.Value);
            to.Write(known.Job);
        });
    }
}

/// <summary>The answer of release 0.7.0 to a report or to orders. It runs its jobs whenever it leads, and asks nobody.</summary>
internal sealed record JobsUnsupported : ReplicaMessage
{
    public override MessageFields Encode() => new(14, [JobMessages.Report]);
}

/// <summary>
/// Reports and orders have the kind of a <see cref="Time.DatePoll"/>, with a negative round. Release 0.7.0 answers that with its date,
/// where it would log a new kind as a bad frame and stay silent.
/// </summary>
internal static class JobMessages
{
    public const long Report = -1;
    public const long Orders = -2;

    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (13, [Report, var incarnation, var revision, var needsTerm, ..]) =>
            Read(fields.Data, from => new JobReport(incarnation, revision, needsTerm != 0, ReadJobs(from))),
        (13, [Orders, var incarnation, var revision, ..]) =>
            Read(fields.Data, from => new JobOrders(incarnation, revision, ReadGrants(from), ReadKnown(from))),
        (14, [Report or Orders, ..]) => new JobsUnsupported(),
        _ => null,
    };

    private static JobState[] ReadJobs(BinaryReader from) =>
    [
        .. ReadList(from, () => new JobState(from.ReadString(), from.ReadInt64(), (JobPhase)from.ReadByte(), new Term(from.ReadInt64()))),
    ];

    private static JobGrant[] ReadGrants(BinaryReader from) =>
        [.. ReadList(from, () => new JobGrant(from.ReadString(), from.ReadInt64(), new LogIndex(from.ReadInt64()), from.ReadBoolean()))];

    private static (NodeId Member, string Job)[] ReadKnown(BinaryReader from) =>
        [.. ReadList(from, () => (new NodeId(from.ReadUInt32()), from.ReadString()))];
}
