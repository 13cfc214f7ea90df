using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>How an administrative call ended.</summary>
/// <param name="Success">True when it was done. False otherwise, also when the timeout expired before the outcome was known.</param>
/// <param name="Leader">The leader, if the answer names one.</param>
/// <param name="Reason">Why it was not done, as text.</param>
public sealed record DcfAdminResult(bool Success, NodeId Leader, string? Reason);
