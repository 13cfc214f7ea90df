using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>A store that operators read and change. It refuses with a <see cref="CommandRejectedException"/>.</summary>
internal interface IOperatedStore
{
    /// <summary>The typed format of the next commands. What an earlier release refuses stays refused under its format.</summary>
    void UseFormat(byte format);

    /// <summary>The secret from which the random numbers of the next command or raise follow. It holds only for that one.</summary>
    void UseSeed(UInt128 seed);

    /// <summary>The effective state machine version of the next commands, which may decide what an operator's SQL means.</summary>
    void UseVersion(int version);

    /// <summary>Runs as a query. Only SQL that is no preview may run beside commands.</summary>
    byte[] Answer(OperatorQuery query);

    /// <summary>Runs as a command, and returns a summary that holds none of the data.</summary>
    string Apply(ReadOnlyMemory<byte> change, bool isSql, IApplyContext context);
}
