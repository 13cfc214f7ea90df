using System.Diagnostics;

namespace RaftActors.Internal.Diagnostics;

/// <summary>The spans of remote clients whose commands come next. Holds nothing while nobody listens.</summary>
internal sealed class ClientTraces
{
    // Commands that never came; far more than are ever under way.
    private const int MaxExpected = 4096;

    private readonly Dictionary<SessionSerial, ActivityContext> _expected = [];

    public void Expect(ClientTrace trace)
    {
        if (!RaftTrace.IsOn)
        {
            return;
        }

        if (_expected.Count >= MaxExpected)
        {
            _expected.Clear();
        }

        _expected[trace.Command] = trace.Span;
    }

    /// <summary>What the command is a part of; nothing when its client has not said.</summary>
    public ActivityContext Take(SessionSerial command) =>
        _expected.Count > 0 && _expected.Remove(command, out ActivityContext span) ? span : default;
}
