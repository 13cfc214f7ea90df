namespace ShardedKv.Shards;

/// <summary>What a shard is told.</summary>
public abstract record ShardCommand;

/// <summary>The slots that a shard begins with. Counts once, and never for a shard that has got slots from another.</summary>
public sealed record Found(int[] Slots) : ShardCommand;

/// <summary>A client's command with a key.</summary>
public abstract record KeyCommand(string Key) : ShardCommand;

public sealed record Put(string Key, string Value) : KeyCommand(Key);

public sealed record Remove(string Key) : KeyCommand(Key);

public sealed record Increase(string Key, long By) : KeyCommand(Key);

/// <summary>Nothing more is done with these slots here. Answers with what they hold.</summary>
public sealed record Seal(long Move, int First, int Last) : ShardCommand;

/// <summary>These slots are here from now on, with what they hold.</summary>
public sealed record Adopt(long Move, int First, int Last, Dictionary<string, string> Values) : ShardCommand;

/// <summary>What sealed slots hold is not needed any more.</summary>
public sealed record Forget(long Move, int First, int Last) : ShardCommand;

/// <summary>Asks for a value.</summary>
public sealed record Get(string Key);

/// <summary>An answer.</summary>
/// <param name="IsHere">False: the key's slot is with another shard, or on its way there; nothing was done.</param>
/// <param name="Value">The value; null for none.</param>
/// <param name="Values">What sealed slots hold.</param>
public sealed record ShardResult(bool IsHere, string? Value = null, Dictionary<string, string>? Values = null);
