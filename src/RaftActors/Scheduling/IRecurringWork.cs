using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>Work that is scheduled again and again, like an actor's mailbox, so its past runs tell how fast it is.</summary>
internal interface IRecurringWork : IRunnable;
