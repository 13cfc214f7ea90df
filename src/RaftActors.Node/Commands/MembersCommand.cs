using System.CommandLine;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors members add|remove|change</c>: who belongs to a stream.</summary>
internal static class MembersCommand
{
    private const double TimeoutSeconds = 60;

    public static Command Create() => new("members", "Change who belongs to a stream.") { Add(), Remove(), Change(), Quorum() };

    private static Command Add()
    {
        Option<uint> id = new("--id") { Description = "The new member's node id.", Required = true };
        Option<string> address = new("--address") { Description = "Where it listens, host:port.", Required = true };
        OptionRules.MustBeAddresses(address);
        Option<string> kind = Kind();
        Option<int> priority = new("--priority") { Description = "Its election priority; higher is preferred as leader." };
        Option<int> group = new("--group") { Description = "Its group (zone); 0 for none." };
        return new OperatorOptions(TimeoutSeconds).OrAllStreams().On(
            new Command("add", "Add a member; a voter first catches up as a learner. Start its node with join = on.") { id, address, kind, priority, group },
            parsed =>
                Change(
                    new MembershipChange.Add(
                        new Member(new NodeId(parsed.GetValue(id)), MemberKinds.KindOf(parsed.GetValue(kind)), parsed.GetValue(address)!)
                        {
                            Priority = parsed.GetValue(priority),
                            Group = parsed.GetValue(group),
                        })));
    }

    private static Command Remove()
    {
        Option<uint> id = new("--id") { Description = "The member's node id.", Required = true };
        return new OperatorOptions(TimeoutSeconds).OrAllStreams().On(
            new Command("remove", "Remove a member, even a dead one or the leader; or withdraw one that is being added.") { id },
            parsed => Change(new MembershipChange.Remove(new NodeId(parsed.GetValue(id)))));
    }

    private static Command Change()
    {
        Option<uint> id = new("--id") { Description = "The member's node id.", Required = true };
        Option<string> kind = Kind();
        Option<int?> priority = new("--priority") { Description = "Its new election priority; unchanged when not given." };
        Option<int?> group = new("--group") { Description = "Its new group (zone); unchanged when not given." };
        return new OperatorOptions(TimeoutSeconds).OrAllStreams().On(
            new Command("change", "Give a member another kind: promote a learner, demote a voter.") { id, kind, priority, group },
            parsed => Change(new MembershipChange.ChangeKind(
                new NodeId(parsed.GetValue(id)), MemberKinds.KindOf(parsed.GetValue(kind)), parsed.GetValue(priority), parsed.GetValue(group))));
    }

    private static Command Quorum()
    {
        Option<int> commit = new("--commit") { Description = "How many members must have what is committed; 0 for a majority." };
        Option<int> election = new("--election") { Description = "How many votes elect a leader; 0 for a majority." };
        Option<int[]> groups = new("--required-group") { Description = "A group without which nothing is committed; once for each.", AllowMultipleArgumentsPerToken = true };
        return new OperatorOptions(TimeoutSeconds).OrAllStreams().On(
            new Command("quorum", "Change how many members decide. Commit and election quorum together must be more than the voters.") { commit, election, groups },
            parsed => Change(new MembershipChange.ChangeQuorum(new QuorumRule
            {
                Commit = parsed.GetValue(commit),
                Election = parsed.GetValue(election),
                RequiredGroups = [.. parsed.GetValue(groups) ?? []],
            })));
    }

    public static OperatorOptions.Request Change(MembershipChange change) => async (stream, timeout, cancel) =>
        OperatorAnswerJson.Write(await stream.ChangeMembershipAsync(change, timeout, cancel).ConfigureAwait(false));

    private static Option<string> Kind()
    {
        Option<string> kind = new("--kind") { Description = "voter, learner or log-only.", DefaultValueFactory = _ => "voter" };
        OptionRules.MustBe(kind, "voter, learner or log-only", word => word is "voter" or "learner" or "log-only");
        return kind;
    }
}
