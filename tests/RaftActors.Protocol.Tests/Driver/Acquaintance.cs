namespace RaftActors.Protocol.Tests.Driver;

/// <summary>
/// Lets a test of Raft itself begin with members that have founded their stream and know each other. <see cref="ListedNodes"/> plays how
/// they get there.
/// </summary>
internal static class Acquaintance
{
    /// <summary>The record of a member that has founded the stream with its configured members, or joins if it has none.</summary>
    public static IncarnationTaken Founded(RaftOptions options, ulong incarnation)
    {
        bool joins = options.Membership.Members.IsEmpty;
        return new IncarnationTaken(incarnation) { Founding = new Founding(options.Self, options.Membership, IsExact: !joins, joins) };
    }

    /// <summary>The same, and for a member that joins the record that it has no former tenure to wait out.</summary>
    public static RaftEvent[] Settled(RaftOptions options) => options.Membership.Members.IsEmpty
        ? [Founded(options, options.Incarnation), new MemberMet(options.Self, EntryId.Zero, options.Incarnation)]
        : [Founded(options, options.Incarnation)];

    /// <summary>Completes an introduction so that it shows its sender to share the history of this core.</summary>
    public static Introduction Vouching(RaftCore core, Introduction bare, StreamIdentity inLog) =>
        bare with { Membership = core.Membership, Founding = core.Founding, LogIdentity = core.Identity.IsGiven ? core.Identity : inLog };

    /// <summary>The introduction after which the core accepts this message from its sender.</summary>
    public static RaftInput.Received Before(RaftInput.Received received, RaftCore core, StreamIdentity inLog = default) =>
        received with { Message = Vouching(core, new Introduction(Term.Zero, 0, Asks: false, []), inLog), Generation = core.Generation };
}
