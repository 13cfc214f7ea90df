// These tests mostly wait for elections, and for nodes that start and stop.
[assembly: Xunit.CollectionBehavior(MaxParallelThreads = 4)]
