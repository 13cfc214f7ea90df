namespace RaftActors.Runner.Scheduling;

/// <summary>How many seconds a project takes beside others.</summary>
/// <param name="IsVirtual">Its tests run in virtual time, so they have no timeouts to meet.</param>
internal sealed record ProjectTime(string Project, int Wall, int Processor, bool IsVirtual);
