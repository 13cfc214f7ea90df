namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Sees each run of committed entries before the state machine does.</summary>
internal interface IApplyFilter
{
    /// <summary>The run with its skipped entries marked; null while it has to wait.</summary>
    ApplyRun? Admit(ApplyRun run);
}
