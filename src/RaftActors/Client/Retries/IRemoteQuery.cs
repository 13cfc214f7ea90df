namespace RaftActors.Internal.Client.Retries;

/// <summary>An attempt of a query on a member in another process, which cannot see the caller.</summary>
internal interface IRemoteQuery
{
    /// <summary>Tells the member that the caller has gone. For any thread.</summary>
    void Cancel();
}
