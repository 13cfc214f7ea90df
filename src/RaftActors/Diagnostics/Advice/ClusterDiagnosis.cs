using System.Globalization;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>
/// Says what is wrong with a cluster as a whole, and what to do next. It is a pure function of the nodes' reports. A member knows too
/// little for such advice: if each were told to empty its old disk, the last copy of the data would be gone.
/// </summary>
internal sealed class ClusterDiagnosis
{
    /// <summary>The first that finds something is reported. Those that may give up data come after those that rule this out.</summary>
    private static readonly Func<ClusterDiagnosis, Diagnosis?>[] Rules =
    [
        static cluster => cluster.UnexplainedFailure(),
        static cluster => cluster.TwoHistories(),
        static cluster => cluster.OldDisks(),
        static cluster => cluster.DifferentFiles(),
        static cluster => cluster.NoGoodDisk(),
        static cluster => cluster.NoQuorum(),
        static cluster => cluster.NoDataLeft(),
        static cluster => cluster.BadDisk(),
        static cluster => cluster.StoppedStream(),
        static cluster => cluster.HeldMigration(),
        static cluster => cluster.BadState(),
        static cluster => cluster.NoMember(),
        static cluster => cluster.SilentMember(),
        static cluster => cluster.LostTenants(),
        static cluster => cluster.SoleSurvivor(),
        static cluster => cluster.SilentAddress(),
        static cluster => cluster.AnyOther(),
    ];

    private readonly ClusterFacts _facts;
    private readonly string _options;
    private readonly DateTimeOffset _now;

    private ClusterDiagnosis(ClusterFacts facts, string options, DateTimeOffset now) => (_facts, _options, _now) = (facts, options, now);

    private Outage Outage => _facts.Outage;

    /// <summary>A node through which commands reach the cluster.</summary>
    private string Through => $"--node {_facts.AddressOf(_facts.BestInformed.NodeId)}";

    /// <summary>Null if nothing is wrong, or no node reports a stream.</summary>
    /// <param name="answers">One for each address that was asked.</param>
    /// <param name="options">What every command needs to reach the nodes, such as <c> --config FILE</c>.</param>
    /// <param name="now">The date.</param>
    /// <param name="isOfOneStream">The answers have only one of the nodes' streams.</param>
    public static Diagnosis? Of(IReadOnlyList<NodeAnswer> answers, string options, DateTimeOffset now, bool isOfOneStream = false) =>
        From(new ClusterFacts(answers), options, now, isOfOneStream);

    /// <summary>The same as <see cref="Of"/>, for a caller that has the facts already.</summary>
    public static Diagnosis? From(ClusterFacts facts, string options, DateTimeOffset now, bool isOfOneStream = false)
    {
        ClusterDiagnosis cluster = new(facts, options, now);
        if (facts.All is [])
        {
            return null;
        }

        // One stream does not show enough for advice, and neither does an answer that is still awaited, or cannot be read.
        bool isPartial = isOfOneStream || facts.IsIncomplete;
        return isPartial ? cluster.WithoutAdvice(isOfOneStream) : cluster.RunningButSilent() ?? cluster.Advise();
    }

    private static bool IsWell(MemberReport member) => member is { IsReady: true, StartWait: null }
        && (member.KnownHealth == StreamHealth.Healthy || CopyMarker.IsReason(member.HealthReason));

    private static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";

    private static string Ids(IEnumerable<uint> nodes) => string.Join(' ', nodes.Select(static id => $"--id {id}"));

    private static string ReasonOf(MemberReport member) => TerminalText.Reason(member.HealthReason ?? member.Failure ?? member.Health);

    private static string DescribeHealth(MemberReport member) =>
        Sentence($"on node {member.NodeId}, stream {member.Name} is {member.Health}: {ReasonOf(member)}");

    /// <summary>A name that a shell would change is given as the ID.</summary>
    private static string StreamOption(MemberReport stream) =>
        $"--stream {(stream.Name.All(c => char.IsAsciiLetterOrDigit(c) || "-_./".Contains(c)) ? stream.Name : $"{stream.StreamId}")}";

    private string Run(string words) => $"raftactors {words}{_options}";

    /// <summary>Why these nodes do not take part.</summary>
    private string Describe(IEnumerable<uint> nodes) => Sentence(string.Join(
        ", and ",
        nodes.GroupBy(Outage.WhyDown)
            .Select(same => same.Count() == 1 ? $"node {same.First()} {same.Key}" : $"each of {Outage.Nodes([.. same])} {same.Key}")));

    /// <summary>What is wrong, as far as that can be said without knowing all nodes and streams.</summary>
    private string? EvidentProblem() => TwoHistories()?.Problem
        ?? (Outage.BadDisks.Count > 0 ? Describe(Outage.BadDisks.Keys.Order()) : AnyOther()?.Problem);

    private Diagnosis? Advise() =>
        _facts.Unasked is [] ? Rules.Select(rule => rule(this)).FirstOrDefault(static found => found is not null) : NotAllAsked();

    private string StatusOfAll() =>
        Run($"status --nodes {string.Join(',', _facts.Addresses.Union(_facts.Unasked.Select(_facts.AddressOf)))}");

    private Diagnosis? WithoutAdvice(bool isOfOneStream) =>
        EvidentProblem() is { } problem ? new(problem) { Command = isOfOneStream ? StatusOfAll() : null } : null;

    /// <summary>
    /// A node that runs may serve clients although it gives us no answer, and those that do answer may be the minority that is cut off.
    /// The operator may know a member by another address, so every address counts.
    /// </summary>
    private Diagnosis? RunningButSilent()
    {
        if (_facts.Unanswered.Select(static answer => answer.Silence!.Value).Where(Silences.IsRunning).ToArray() is not [var cause, ..])
        {
            return null;
        }

        string[] addresses = [.. _facts.Unanswered.Where(answer => answer.Silence == cause).Select(static answer => answer.Address)];
        string subject = addresses is [var only] ? $"The node at {only}" : $"Each of the nodes at {string.Join(", ", addresses)}";
        return new($"{subject} {cause.Describe()}. It may be healthy, so keep its data and its membership.") { First = cause.Remedy() };
    }

    /// <summary>Nothing may be advised then, because the other nodes could be fine, or worse off.</summary>
    private Diagnosis? NotAllAsked()
    {
        string? problem = EvidentProblem()
            ?? (_facts.All.SelectMany(static r => r.Peers).Any(static peer => !peer.Reachable) ? "A member cannot be reached." : null);
        return problem is null ? null : new($"{problem} A diagnosis needs {Outage.Nodes(_facts.Unasked)} too.") { Command = StatusOfAll() };
    }

    /// <summary>Nothing may be advised then, because the rules would count on that member's disk, which may be bad.</summary>
    private Diagnosis? UnexplainedFailure() => Array.Find(_facts.All, FaultCodes.IsUnexplained) is { } member
        ? new(TwoHistories()?.Problem ?? DescribeHealth(member))
        {
            First = $"Node {member.NodeId} runs another release, whose fault this one cannot judge. Keep the data of all nodes, and run "
                + "the 'raftactors status' of that node's release.",
        }
        : null;

    private Diagnosis? TwoHistories()
    {
        if (_facts.Histories is not [_, ..] sides)
        {
            return null;
        }

        string problem = $"Stream {sides[0][0].Name} has separate histories, which cannot be merged: on "
            + $"{string.Join(", and on ", sides.Select(static side => Outage.Nodes([.. side.Select(static m => m.NodeId)])))}.";
        if (_facts.CurrentHistory is { } current)
        {
            uint[] replaced = [.. sides.Where(side => side != current).SelectMany(static side => side).Select(static m => m.NodeId)];
            return new(problem)
            {
                First = $"The backups show that the data of {Outage.Nodes(replaced)} is from before a restore. Give each its current disk. "
                    + "If that is gone, stop the node, move its data aside, and run this command again.",
            };
        }

        return new(problem)
        {
            First = sides.Any(static side => side.Any(static m => m.Leader != 0))
                ? "Choose the history to keep. If a restore has not reached all nodes, give the others the same Raft:RestoreUntil. "
                    + "Otherwise stop the nodes of the other history, move their data aside, and run this command again."
                : "If the nodes were restored, they got different moments or files. Restart all with the same new Raft:RestoreUntil. "
                    + "If they were given different files to import, move their data aside, and import the same file on all.",
            Loses = "the writes of the history that you give up.",
        };
    }

    /// <summary>The member's own reason names the nodes and the remedy, so it is shown in full.</summary>
    private Diagnosis? DifferentFiles() =>
        _facts.Declared.FirstOrDefault(static r => r.Has(Faults.OtherImportFile)) is { HealthReason: { } reason } member
            ? new(Sentence($"stream {member.Name}: {reason}"))
            : null;

    private Diagnosis? NoGoodDisk()
    {
        bool hasGoodData = _facts.All.Any(report => report.LastIndex > 0 && !Outage.BadDisks.ContainsKey(report.NodeId));
        if (hasGoodData || (Outage.BadDisks.Count == 0 && !_facts.Declared.Any(static report => report.Has(Faults.AwaitsRestore))))
        {
            return null;
        }

        string problem = Outage.BadDisks.Count == 0 ? "No node that answers has any data, but there are backups."
            : $"No node that answers has a usable disk, so do not empty any. {Describe(Outage.BadDisks.Keys.Order())}";
        if (_facts.Silent is [_, ..] silent)
        {
            return new(problem) { First = $"Start {Outage.Nodes(silent)}: there may be the only current data, or none." };
        }

        return _facts.Declared.Any(static report => report.BackupAgeSeconds is not null || report.Has(Faults.AwaitsRestore))
            ? Restore(problem, "Check that each node has its right volume.")
            : new(problem)
            {
                First = "Check that each node has its right volume. Otherwise restore a backup file. Without one, stop all nodes, "
                    + "start only the one with the newest data, and run this command again.",
                Loses = "every write that is newer than the data which you keep.",
            };
    }

    /// <summary>All nodes are empty and have no backups, and only their hosts or their snapshots show that they had data.</summary>
    private Diagnosis? NoDataLeft()
    {
        uint[] emptied = [.. _facts.Declared.Where(static r => r.Has(Faults.HadData)).Select(static r => r.NodeId).Distinct().Order()];
        if (emptied is [] || _facts.All.Any(static report => report.LastIndex > 0))
        {
            return null;
        }

        return new($"No node that answers has any data, but {Outage.Nodes(emptied)} had some before.")
        {
            First = _facts.Silent is [_, ..] silent
                ? $"Start {Outage.Nodes(silent)}: there may be the only current data, or none."
                : "Check that each node has its right volume and data path. If the data is gone, restore a backup. To start empty "
                    + "instead, remove what each node names in its log.",
        };
    }

    /// <summary>Members on old copies of their disks wait for entries that only the backups, or nodes that are down, still have.</summary>
    private Diagnosis? OldDisks()
    {
        MemberReport[][] streams = Array.FindAll(_facts.Streams, IsOnlyInBackups);
        if (streams is [])
        {
            return null;
        }

        uint[] nodes = [.. streams.SelectMany(static members => members).Select(static member => member.NodeId).Distinct().Order()];
        string problem = $"{Outage.Nodes(nodes)} started with less data than the backups have, as on an old copy of a disk. "
            + $"No node that answers has all of {Outage.Names([.. streams.Select(static members => members[0])])}";
        string first = _facts.Silent is [_, ..] silent
            ? $"Start {Outage.Nodes(silent)}, and give each node its current disk."
            : "Give each node its current disk.";
        return Restore(Sentence(problem), $"If a restored cluster has replaced these nodes, keep them off. {first}") with
        {
            Loses = "the writes that the backups lack: the last ten seconds, and any that these nodes took on their old disks.",
            Worse = $"{SetToNow("AcceptLossUntil")} on all nodes keeps the old data.",
        };

        bool IsOnlyInBackups(MemberReport[] members)
        {
            // If a lost quorum explains it, and no disk is known to be old, a forced recovery may be the better remedy.
            bool hasQuorum = !Outage.WithoutQuorum.Any(stream => stream.StreamId == members[0].StreamId);
            bool isSuspect = members.Any(m => m.Has(Faults.AwaitsEntries) || (hasQuorum && m.Has(Faults.BehindBackups)));

            // If a member's node serves without this stream, the stream has been deleted or moved since the old copy was made.
            bool isObsolete = ClusterFacts.ViewOf(members).Membership.All.Except(members.Select(static m => m.NodeId)).Any(Serves);

            // Each node may have a folder of its own, and so not know what the others have saved.
            long saved = members.Max(static member => member.BackedUpIndex);
            return isSuspect && !isObsolete
                && members.All(m => m.Leader == 0 && (m.Has(Faults.AwaitsEntries | Faults.BehindBackups) || m.LastIndex < saved));
        }

        bool Serves(uint node) => _facts.Declared.Where(report => report.NodeId == node).ToArray() is [_, ..] streams
            && streams.All(static report => report is { IsReady: true, AbsentStreams: null });
    }

    private Diagnosis Restore(string problem, string first) => new(problem)
    {
        First = $"{first} If that data is gone, restart all nodes with this setting. They keep what they have aside:",
        Command = SetToNow("RestoreUntil"),
        Loses = "the writes that the backups lack: the last ten seconds, if they were working.",
    };

    private string SetToNow(string option) => string.Create(CultureInfo.InvariantCulture, $"Raft__{option}={_now.UtcDateTime:s}Z");

    private Diagnosis? NoQuorum()
    {
        // A follower that knows a leader reaches nodes which the operator may not.
        MemberReport[] streams = [.. Outage.WithoutQuorum.Where(static stream => stream.Leader == 0)];
        if (streams is [])
        {
            return null;
        }

        uint[] gone = [.. Outage.Down.Where(id => streams.Any(stream => stream.Membership.All.Contains(id)))];
        string problem = $"{Describe(gone)} So these streams have no quorum: {Outage.Names(streams)}.";
        if (Outage.Recoverable(gone).Intersect(streams).ToArray() is not [_, ..] recoverable)
        {
            return new(problem)
            {
                First = streams.All(static stream => stream is { IsTenant: false, LastIndex: 0 })
                    ? $"Start {Outage.Nodes(gone)}."
                    : $"Start {Outage.Nodes(gone)} with the data. If that is gone, delete those streams, or restore a backup.",
            };
        }

        // Only a refused connection shows that a node does not run.
        bool mayBeCutOff = _facts.Unanswered.Any(static answer => answer.Silence != Silence.NotListening);
        string first = (mayBeCutOff ? "Check the network: a node that cannot be reached from here may still serve. " : "")
            + $"If the current data of {Outage.Nodes(gone)} still exists, start with it: then nothing is lost.";
        uint survivor = recoverable.MinBy(static stream => stream.IsTenant)!.NodeId;
        string recover = Run($"nodes recover --node {_facts.AddressOf(survivor)} {Ids(gone)}");
        MemberReport[] saved = Array.FindAll(recoverable, static stream => stream.BackedUpIndex > 0);
        if (saved.Any(static s => s.BackedUpIndex > s.LastIndex) && saved.All(static s => s.BackedUpIndex >= s.LastIndex))
        {
            return Restore($"{problem} The backups are newer than the survivors' data.", first) with { Worse = recover };
        }

        return new(problem)
        {
            First = $"{first} Only if it is gone for good:",
            Command = recover,
            Loses = "acknowledged writes that had not reached a survivor. It asks before it changes anything.",
        };
    }

    private Diagnosis? BadDisk()
    {
        if (Outage.BadDisks.Keys.Order().ToArray() is not [var node, ..] all)
        {
            return null;
        }

        if (_facts.Declared.Any(report => report.NodeId == node && report.Has(Faults.AwaitsHealing)) && _facts.IsMember(node)
            && _facts.Silent is [])
        {
            return new(Describe(all)) { First = "Wait: the leaders heal an empty disk while the other voters are healthy." };
        }

        if (_facts.Declared.Any(report => report.NodeId == node && report.Has(Faults.AwaitsEntries)) && _facts.IsMember(node))
        {
            return new(Describe(all)) { First = "Wait: it gets what it lacks from the leaders, as soon as it reaches them." };
        }

        if (!_facts.IsMember(node))
        {
            return Rejoin(Describe(all), [.. all.Where(id => !_facts.IsMember(id))]);
        }

        // A release without fault codes says only in words whether the member will be healed.
        bool mayBeHealed = _facts.Declared.Any(r => r.NodeId == node && r is { Faults: null, LostJournal: true, LastIndex: 0 });
        return new(Describe(all))
        {
            First = (mayBeHealed ? "Wait if its health says that a leader heals it. " : "")
                + $"Check that node {node} has its right volume and data path. If so, remove it:",
            Command = Run($"members remove {Through} --all-streams --id {node}"),
            Loses = Outage.BadDisks[node] == MemberFaults.Contradicts
                ? $"the writes that only node {node} has, if it is the others that run on old disks. Keep its data."
                : null,
        };
    }

    private Diagnosis Rejoin(string problem, uint[] nodes) => new(problem)
    {
        First = $"To add {Outage.Nodes(nodes)} again, stop each, move its data aside, and start it with Raft:Join. Then:",
        Command = Add(nodes),
    };

    /// <summary>All at once, because two voters tolerate no failure.</summary>
    private string Add(uint[] nodes) =>
        Run($"nodes add {Through} {string.Join(' ', nodes.Select(id => $"--new {id}={_facts.AddressOf(id)}"))}");

    private Diagnosis? StoppedStream()
    {
        MemberReport[]? members = _facts.Streams.FirstOrDefault(
            static members => !members.Any(static m => m.IsReady) && members.Any(static m => m.StoppedAt is not null));
        if (members is null)
        {
            return null;
        }

        MemberReport stopped = members.MaxBy(static m => m.StoppedAt)!;
        string problem = Sentence($"stream {stopped.Name} has stopped: {ReasonOf(stopped)}");
        string through = $"--node {_facts.AddressOf(stopped.NodeId)} {StreamOption(stopped)}";
        if (ClusterFacts.ViewOf(members).Membership.All.Intersect(_facts.Silent).ToArray() is [var silent, ..])
        {
            return new(problem)
            {
                First = $"Deploy a fix. To skip the entry instead, all members must answer: start node {silent}. If it is gone for good:",
                Command = Run(stopped.IsTenant ? Removal(silent) : $"members remove {through} --id {silent}"),
            };
        }

        return new(problem)
        {
            First = "If the previous build has applied this entry, roll back. Otherwise deploy a fix, or look at the entry and skip it:",
            Command = Run($"skip {through} --index {stopped.StoppedAt}"),
            Loses = "the command in that entry. It shows the command, and asks before it changes anything.",
        };
    }

    private Diagnosis? HeldMigration() => _facts.Declared.FirstOrDefault(static r => r.HeldMigration is not null) is { } held
        ? new($"The build on node {held.NodeId} would repeat the migration {held.HeldMigration}, {MemberFaults.Undone}.")
        {
            First = "If that migration was the mistake, deploy a build without it. Only if it is right:",
            Command = Run($"finalize --node {_facts.AddressOf(held.NodeId)}"),
            Loses = "whatever that migration drops or changes.",
        }
        : null;

    private Diagnosis? BadState() => (
        from members in _facts.Streams
        where members.Any(static m => m.IsReady)
        from member in members
        where member.KnownHealth == StreamHealth.Diverged || member.Has(Faults.StateMachineFailed)
        select new Diagnosis(DescribeHealth(member))
        {
            First = "If this node runs a new build, roll it back. Otherwise fix the cause, and replace its state with the leader's:",
            Command = Run($"rebuild --node {_facts.AddressOf(member.NodeId)} {StreamOption(member)}"),
        }).FirstOrDefault();

    private Diagnosis? NoMember()
    {
        uint[] strays = [.. _facts.Declared.Select(static report => report.NodeId).Distinct().Where(id => !_facts.IsMember(id)).Order()];
        if (strays is [] || !_facts.Declared.Any(static report => report.IsLeader))
        {
            return null;
        }

        return strays.Where(id => _facts.Declared.Any(report => report.NodeId == id && report.LastIndex > 0)).ToArray() is [_, ..] removed
            ? Rejoin($"The cluster has removed {Outage.Nodes(removed)}.", removed)
            : new($"The cluster has yet to add {Outage.Nodes(strays)}.") { Command = Add(strays) };
    }

    private Diagnosis? SilentMember()
    {
        if (_facts.Silent.Intersect(Outage.Down).ToArray() is not [var node, ..] silent)
        {
            return null;
        }

        if (_facts.All.Any(report => silent.Contains(report.Leader)))
        {
            return new($"{Describe(silent)} But the others follow a leader there.") { First = "Check the network and the addresses." };
        }

        return new($"{Describe(silent)} All streams still have a quorum.")
        {
            First = $"Start {Outage.Nodes(silent)}. Only if the data of node {node} is gone for good:",
            Command = Run(Removal(node)),
        };
    }

    /// <summary>The command that takes a silent node out of all streams.</summary>
    private string Removal(uint node)
    {
        // A catalog refuses a drain that leaves fewer nodes than its streams have replicas.
        bool canDrain = _facts.All.All(r => !r.IsTenant || (r.Membership.Voters?.Length ?? 0) <= _facts.Answering.Length);
        return canDrain || !_facts.IsMember(node)
            ? $"nodes drain {Through} --id {node}"
            : $"members remove {Through} --all-streams --id {node}";
    }

    /// <summary>The catalog has placed new replicas, which wait for data that nobody has.</summary>
    private Diagnosis? LostTenants() => _facts.Streams
        .Where(static members => members.All(static m => m is { IsTenant: true, LastIndex: 0, KnownHealth: StreamHealth.NoLeader }))
        .Select(static members => members[0]).Where(static tenant => !tenant.Membership.All.Any()).ToArray() is [_, ..] lost
            ? new($"No node that answers has a copy of {Outage.Names(lost)}.")
            {
                First = "Read their data from a copy ('raftactors restore --copy'), delete them in their catalog, and create them again.",
            }
            : null;

    private Diagnosis? SoleSurvivor() =>
        _facts.BestInformed.Membership is { Voters: [var sole], Excluded: [_, ..] excluded }
            ? Rejoin($"Since a forced recovery, node {sole} is the only voter.", excluded)
            : null;

    private Diagnosis? SilentAddress() => _facts.Unanswered is [{ Address: var address }, ..]
        ? new($"{address} does not answer here, but no stream misses a member.")
        {
            First = "Check that address, or leave it out. A former member returns if you move its data aside, start it with Raft:Join, "
                + "and run this command again.",
        }
        : null;

    private Diagnosis? AnyOther()
    {
        MemberReport[] troubled = [.. _facts.All.Where(static report => !IsWell(report)).OrderBy(static r => (r.IsReady, r.IsTenant))];
        if (troubled is not [var first, ..])
        {
            return null;
        }

        string what = first is { IsReady: true, StartWait: { } wait } ? TerminalText.Short(wait)
            : $"stream {first.Name} is {(first.KnownHealth == StreamHealth.Healthy ? "not ready" : $"{first.Health}: {ReasonOf(first)}")}";
        uint[] nodes = [.. troubled.Select(static member => member.NodeId).Distinct().Except([first.NodeId]).Order()];
        string others = nodes is [] ? "" : $" There are problems on {Outage.Nodes(nodes)} too.";
        return new(Sentence($"on node {first.NodeId}, {what}") + others);
    }
}
