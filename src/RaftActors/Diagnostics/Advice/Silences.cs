namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>What an operator may conclude from each <see cref="Silence"/>, and has to do about it.</summary>
internal static class Silences
{
    /// <summary>
    /// Whether the node must be taken for running, because a process listens at its address. It may then serve clients and hold the only
    /// current data, so it must not be given up.
    /// </summary>
    public static bool IsRunning(this Silence cause) => cause is not (Silence.NoConnection or Silence.NotListening or Silence.UnknownHost);

    /// <summary>The cause, in words that follow the name of a node.</summary>
    public static string Describe(this Silence cause) => cause switch
    {
        Silence.UnknownHost => "has a host name that cannot be resolved",
        Silence.Credentials => "is running, but its secret or TLS settings do not match this side's",
        Silence.OtherSystem => "is running, but its actor system has another name",
        Silence.Refusal => "is running, but refuses the request",
        Silence.Unresponsive => "is running, but does not answer in time",
        _ => "does not answer",
    };

    /// <summary>What to do about a node that <see cref="IsRunning"/>.</summary>
    public static string Remedy(this Silence cause) => cause switch
    {
        Silence.Credentials => "Check the addresses, and give all nodes and the tool matching secrets or certificates. If a node was "
            + "restarted with a new secret only, give it the old one back: a new secret must be the second on all nodes before it becomes "
            + "the first on any.",
        Silence.OtherSystem => "Check the addresses, and give all nodes the same name for their actor system.",
        Silence.Refusal => "Ask with the rights of an operator, and check that the node accepts administrative requests.",
        _ => "It may be starting, overloaded or frozen. Ask again with a longer --timeout, and restart it if that does not help.",
    };
}
