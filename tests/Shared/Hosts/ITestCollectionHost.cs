using Xunit.Sdk;

namespace RaftActors.Tests.Shared;

/// <summary>A collection definition that chooses the thread and the context of its tests and their fixtures.</summary>
internal interface ITestCollectionHost
{
    Task<RunSummary> RunAsync(Func<Task<RunSummary>> tests);
}
