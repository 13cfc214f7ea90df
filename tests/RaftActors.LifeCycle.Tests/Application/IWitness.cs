namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Looks over the shoulder of the application in one process.</summary>
internal interface IWitness
{
    void OnSent(long number);

    void OnApplied(Booking booking);

    void OnAcknowledged(StreamId stream, long number, int place);
}
