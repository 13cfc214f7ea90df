namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>A build that lacks a kind sends a plain command instead.</summary>
internal enum CommandKind
{
    Plain,
    Remind,
    NewType,
    NewProperty,
    PlantBugs,
}
