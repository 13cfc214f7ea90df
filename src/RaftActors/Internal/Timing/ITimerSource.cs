using Akka.Actor;

namespace RaftActors.Internal.Timing;

/// <summary>A scheduler in virtual time implements this, so that the delays of tasks follow it as the timers of actors do.</summary>
internal interface ITimerSource
{
    TimeProvider Time { get; }

    /// <summary>Not the scheduler's own timers: they are coarse, and end with the actor system while a caller may still wait.</summary>
    static TimeProvider Of(ITimeProvider scheduler) => (scheduler as ITimerSource)?.Time ?? TimeProvider.System;
}
