// These tests mostly wait for the disk, and for elections.
[assembly: Xunit.CollectionBehavior(MaxParallelThreads = 4)]
