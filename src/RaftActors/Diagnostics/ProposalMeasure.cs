using System.Diagnostics;
using System.Text;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// When a client's proposal began, and its span. Exists only while somebody listens to the meter or the activity source "RaftActors".
/// </summary>
internal sealed class ProposalMeasure
{
    private readonly StreamContext _member;
    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly Activity? _span;

    private ProposalMeasure(StreamContext member, ActivityContext caller)
    {
        _member = member;
        _span = RaftTrace.Begin(member, caller);
    }

    /// <summary>What other members make their spans part of; nothing when this one is not recorded.</summary>
    public ActivityContext Trace => _span is { Recorded: true } ? _span.Context : default;

    /// <summary>To be called on the client's thread; null when nobody listens.</summary>
    /// <param name="member">The stream.</param>
    /// <param name="caller">What the proposal is a part of, when that is not this thread's current activity.</param>
    public static ProposalMeasure? Begin(StreamContext member, ActivityContext caller) =>
        RaftMeter.MeasuresProposals || RaftTrace.IsOn ? new ProposalMeasure(member, caller) : null;

    public static string ErrorOf(ProposalAnswer answer) => Snake(answer is ProposalRefused refused ? refused.Code.ToString() : answer.GetType().Name);

    public static string ErrorOf(Exception error) => error is ProposalFailedException failed ? ErrorOf(failed.Answer) : Snake(error.GetType().Name);

    /// <summary>NotLeader becomes not_leader, as values of attributes are written.</summary>
    public static string Snake(string name)
    {
        StringBuilder text = new(name.Length + 4);
        foreach (char c in name)
        {
            text.Append(char.IsUpper(c) && text.Length > 0 ? "_" : null).Append(char.ToLowerInvariant(c));
        }

        return text.ToString();
    }

    public void Committed()
    {
        RaftMeter.Committed(_member, Stopwatch.GetElapsedTime(_began));
        RaftTrace.End(_span, null);
    }

    public void Answered(ProposalAnswer answer)
    {
        if (answer is ProposalCommitted)
        {
            Committed();
            return;
        }

        string error = ErrorOf(answer);
        RaftMeter.Failed(_member, error);
        RaftTrace.End(_span, error);
    }
}
