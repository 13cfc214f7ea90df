namespace RaftActors;

/// <summary>
/// Marks a command type that older versions of the application cannot apply. Until the stream's effective version has reached
/// <see cref="Version"/>, such commands are refused with <see cref="RefusalCode.VersionNotEffective"/> and never enter the log.
/// An event of such a type is not emitted until then, so that it starts at the same command on every member.
/// </summary>
/// <param name="version">The first <see cref="IStateMachine{TCommand, TResult}.StateMachineVersion"/> that knows the command.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum)]
public sealed class RequiresVersionAttribute(int version) : Attribute
{
    /// <summary>The first state machine version that knows the command.</summary>
    public int Version { get; } = version;
}
