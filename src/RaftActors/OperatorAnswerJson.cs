using System.Buffers;
using System.ComponentModel;
using System.Text;
using System.Text.Json;

namespace RaftActors;

/// <summary>
/// The answers of <see cref="IStreamOperator"/> as one JSON object on one line: what <c>raftactors</c> prints and what nodes send each
/// other.
/// <c>outcome</c> is done, refused or unknown; the other keys give details. Keys are only ever added.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OperatorAnswerJson
{
    /// <summary>The answer for a success without details.</summary>
    public static string Done { get; } = Write(static json => json.WriteString("outcome", "done"));

    /// <summary>Writes the outcome of a membership change.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(MembershipAnswer answer) => Write(json =>
    {
        switch (answer)
        {
            case MembershipCommitted committed:
                json.WriteString("outcome", "done");
                json.WriteNumber("index", committed.Index.Value);
                json.WriteString("membership", committed.Membership.ToString());
                WriteMembers(json, committed.Membership);
                break;
            case MembershipNotChanged refused:
                WriteRefusal(json, refused.Refusal.ToString(), refused.Reason, refused.Leader, refused.LeaderAddress);
                break;
            case MembershipOutcomeUnknown unknown:
                WriteOutcome(json, "unknown", unknown.Reason);
                break;
        }
    });

    /// <summary>Writes the outcome of a leadership transfer.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(TransferAnswer answer) => Write(json =>
    {
        switch (answer)
        {
            case LeadershipTransferred done:
                json.WriteString("outcome", "done");
                json.WriteNumber("leader", done.Leader.Value);
                json.WriteNumber("term", done.Term.Value);
                break;
            case LeadershipNotTransferred refused:
                WriteRefusal(json, refused.Outcome.ToString(), refused.Reason, refused.Leader, refused.LeaderAddress);
                break;
        }
    });

    /// <summary>Writes the outcome of a request to pause replication to a member.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(PauseAnswer answer) => answer is ReplicationNotPaused refused
        ? Write(json => WriteRefusal(json, refused.Outcome.ToString(), refused.Reason, refused.Leader, refused.LeaderAddress))
        : Done;

    /// <summary>Writes the outcome of a request for a snapshot.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(SnapshotAnswer answer) => Write(json =>
    {
        switch (answer)
        {
            case SnapshotCompleted completed:
                json.WriteString("outcome", "done");
                json.WriteNumber("index", completed.Index.Value);
                break;
            case SnapshotFailed failed:
                WriteOutcome(json, "refused", failed.Reason);
                if (failed.IsNothingNew)
                {
                    json.WriteBoolean("nothing_new", true);
                }

                break;
        }
    });

    /// <summary>Writes the outcome of a request to truncate the log.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(TruncateAnswer answer) => Write(json =>
    {
        switch (answer)
        {
            case LogTruncated truncated:
                json.WriteString("outcome", "done");
                json.WriteNumber("first_kept", truncated.FirstKept.Value);
                break;
            case LogNotTruncated refused:
                WriteOutcome(json, "refused", refused.Reason);
                json.WriteNumber("highest", refused.Highest.Value);
                break;
        }
    });

    /// <summary>Writes the outcome of a forced recovery.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(RecoveryAnswer answer) => Write(json =>
    {
        switch (answer)
        {
            case RecoveryForcedHere forced:
                json.WriteString("outcome", "done");
                json.WriteNumber("generation", forced.Generation.Number);
                json.WriteNumber("generation_origin", forced.Generation.Origin.Value);
                json.WriteNumber("base_term", forced.Base.Term.Value);
                json.WriteNumber("base_index", forced.Base.Index.Value);
                break;
            case RecoveryNotForced refused:
                WriteOutcome(json, "refused", refused.Reason);
                break;
            case RecoveryOutcomeUnknown unknown:
                WriteOutcome(json, "unknown", unknown.Reason);
                break;
        }
    });

    internal static string WordFor(MemberKind kind) => kind switch
    {
        MemberKind.Learner => "learner",
        MemberKind.LogOnly => "log-only",
        _ => "voter",
    };

    private static void WriteMembers(Utf8JsonWriter json, StreamMembership membership)
    {
        json.WriteStartArray("members");
        foreach (Member member in membership.Members)
        {
            json.WriteStartObject();
            json.WriteNumber("node_id", member.Id.Value);
            json.WriteString("kind", WordFor(member.Kind));
            json.WriteString("address", member.Address);
            json.WriteNumber("priority", member.Priority);
            json.WriteNumber("group", member.Group);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("commit_quorum", membership.Quorum.Commit);
        json.WriteNumber("election_quorum", membership.Quorum.Election);
        json.WriteStartArray("required_groups");
        foreach (int group in membership.Quorum.RequiredGroups)
        {
            json.WriteNumberValue(group);
        }

        json.WriteEndArray();
    }

    private static void WriteRefusal(Utf8JsonWriter json, string refusal, string reason, NodeId leader, string? address)
    {
        json.WriteString("outcome", "refused");
        json.WriteString("refusal", refusal);
        json.WriteString("reason", reason);
        json.WriteNumber("leader", leader.Value);
        json.WriteString("leader_address", address);
    }

    private static void WriteOutcome(Utf8JsonWriter json, string outcome, string reason)
    {
        json.WriteString("outcome", outcome);
        json.WriteString("reason", reason);
    }

    private static string Write(Action<Utf8JsonWriter> content)
    {
        ArrayBufferWriter<byte> buffer = new(256);
        using (Utf8JsonWriter json = new(buffer))
        {
            json.WriteStartObject();
            content(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
