using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

// Typed state machines: commands, results and queries as objects.
public sealed partial class LocalCluster
{
    /// <summary>Creates and starts a cluster of typed state machines.</summary>
    /// <param name="members">How many members.</param>
    /// <param name="stateMachine">Creates an <see cref="IStateMachine{TCommand, TResult}"/> for each start of a member.</param>
    /// <param name="seed">The seed of all random choices; null for <c>RAFT_SEED</c> or a fresh one.</param>
    public LocalCluster(int members, Func<object> stateMachine, ulong? seed = null)
        : this(new LocalClusterOptions { Members = members, TypedStateMachine = _ => stateMachine(), Seed = seed })
    {
    }

    /// <summary>Proposes a command at a member, advances time until there is an answer, and returns its result.</summary>
    /// <typeparam name="TResult">What the state machine answers.</typeparam>
    /// <param name="member">The member; it forwards to the leader.</param>
    /// <param name="command">The command.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="ProposalFailedException">
    /// There is no result; the exception says whether the command may have been applied.
    /// </exception>
    public TResult Propose<TResult>(NodeId member, object command) =>
        TypedAnswers.ResultOf<TResult>(CodecOf(member), Wait(BeginPropose(member, command)));

    /// <inheritdoc cref="Propose{TResult}(NodeId, object)"/>
    public TResult Propose<TResult>(NodeId member, ICommand<TResult> command) => Propose<TResult>(member, (object)command);

    /// <summary>Proposes a command without a result at a member, and advances time until it is applied.</summary>
    /// <inheritdoc cref="Propose{TResult}(NodeId, object)"/>
    public void Propose(NodeId member, object command) => Propose<object?>(member, command);

    /// <summary>The events that a member has emitted and still keeps, in order. Snapshots make it drop old ones.</summary>
    /// <param name="member">A running member.</param>
    public IReadOnlyList<IRaftEvent> Events(NodeId member)
    {
        ObjectCodec codec = CodecOf(member);
        ITypedMachine machine = MemberOf(member).StateMachine as ITypedMachine ?? throw Error($"member {member} has no typed state machine");
        EmittedEvents events = machine.Tables.Get<ReaderTable>().Events;
        return [.. events.After(0).SelectMany(command => AppliedEntry.DecodeEvents(command.Both, codec))];
    }

    /// <summary>Proposes a command at a member; the answer arrives as time advances.</summary>
    /// <param name="member">The member.</param>
    /// <param name="command">The command.</param>
    public ClusterCall<ProposalAnswer> BeginPropose(NodeId member, object command) => BeginPropose(member, Encode(member, command));

    /// <summary>Asks the state machine at a member and advances time until there is an answer.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="member">The member.</param>
    /// <param name="query">The query.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    public TAnswer Query<TAnswer>(NodeId member, object query)
    {
        ObjectCodec codec = CodecOf(member);
        return TypedAnswers.AnswerOf<TAnswer>(codec, Query(member, codec.EncodeQuery(query)));
    }

    /// <inheritdoc cref="Query{TAnswer}(NodeId, object)"/>
    public TAnswer Query<TAnswer>(NodeId member, IQuery<TAnswer> query) => Query<TAnswer>(member, (object)query);

    /// <summary>The typed state machine of a member's current run, or of its last one if it is down.</summary>
    /// <typeparam name="T">Its type.</typeparam>
    /// <param name="member">The member.</param>
    public T TypedStateMachine<T>(NodeId member)
        where T : class =>
        MemberOf(member).Application as T ?? throw Error($"member {member} has no typed state machine of type {typeof(T).Name} yet");

    internal byte[] Encode(NodeId member, object command) => CodecOf(member).EncodeCommand(command, CommandsOf(member));

    private IStateMachine MakeStateMachine(LocalMember member, ActorSystem system) => _options.TypedStateMachine is { } typed
        ? TypedStreams.StateMachineOf(system, () => member.TypedStateMachine = typed(member.Id))()
        : _options.StateMachine!(member.Id);

    private Shape CommandsOf(NodeId member) => MemberOf(member).TypedStateMachine is { } machine
        ? Shape.Of(ShapeAnalysis.ArgumentOf(machine.GetType(), typeof(IStateMachine<,>)) ?? typeof(object))
        : Shape.Any;

    /// <summary>Whether an entry is this command in another form: during a deployment, the log gets that of the previous build.</summary>
    private Func<byte[], bool>? ConversionCheck(NodeId member, byte[] proposal)
    {
        if (_options.TypedStateMachine is null || MemberOf(member).Run?.System is null)
        {
            return null;
        }

        (ObjectCodec codec, Shape declared) = (CodecOf(member), CommandsOf(member));
        return entry =>
        {
            try
            {
                return Decode(proposal) is { } sent && Decode(entry) is { } logged && Translation.AreAlike(sent, logged, codec.System);
            }
            catch (Exception e) when (e is InvalidDataException or RaftActorsException)
            {
                return false;
            }
        };

        object? Decode(byte[] bytes) => codec.Decode(FinalizedRequests.ValueIn(bytes), declared, ValueUse.Request);
    }

    internal ObjectCodec CodecOf(NodeId member) =>
        new((ExtendedActorSystem)(MemberOf(member).Run?.System ?? throw Error($"member {member} does not run")));
}
