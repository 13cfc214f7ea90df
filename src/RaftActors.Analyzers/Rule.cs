namespace RaftActors.Analyzers;

/// <summary>A kind of mistake, or a set of them.</summary>
[Flags]
internal enum Rule
{
    None = 0,
    Clock = 1,
    Guid = 2,
    Random = 4,
    HashCode = 8,
    Culture = 16,
    Environment = 32,
    IO = 64,
    Tasks = 128,
    Statics = 256,
    HashOrder = 512,
    LateRejection = 1024,
    Conversion = 2048,

    /// <summary>It concerns the state's types, and no entry point.</summary>
    View = 4096,

    /// <summary>Those that give a value which differs between members, and have no other effect.</summary>
    Values = Clock | Guid | Random | HashCode | Culture | Environment | Conversion,
    All = Values | IO | Tasks | Statics | HashOrder | LateRejection,
}

/// <summary>A mistake in one routine, which counts if an entry point with that rule reaches it.</summary>
/// <param name="Rule">The rule.</param>
/// <param name="At">Where it is reported.</param>
/// <param name="What">The first part of the message.</param>
internal sealed record Finding(Rule Rule, IOperation At, string What);
