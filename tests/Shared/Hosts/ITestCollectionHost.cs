using Xunit.Sdk;

namespace RaftActors.Tests.Shared;

/// <summary>A collection definition that runs its tests itself.</summary>
internal interface ITestCollectionHost
{
    /// <summary>May block: it has a thread of its own.</summary>
    RunSummary Run(IEnumerable<IXunitTestCase> tests, IMessageBus results);
}
