namespace ShardedKv.Placement;

/// <summary>Changes the map. Each may be repeated: what holds already changes nothing.</summary>
public abstract record PlacementCommand;

/// <summary>A server is there, or has other addresses.</summary>
public sealed record Register(Server Server) : PlacementCommand;

/// <summary>Makes the first shards. With no copies, the catalog places them; releases up to 0.2.0 logged 3.</summary>
public sealed record Form(int Shards, int Copies) : PlacementCommand;

/// <summary>A server leads a shard.</summary>
public sealed record Lead(uint Shard, uint Server) : PlacementCommand;

/// <summary>Half of a shard's slots become a new shard.</summary>
public sealed record Split(uint Shard) : PlacementCommand;

/// <summary>Slots of a move have arrived.</summary>
public sealed record Arrived(long Move, int Last) : PlacementCommand;

/// <summary>The catalog has taken over a shard that an earlier release had placed.</summary>
public sealed record HandOver(uint Shard) : PlacementCommand;

/// <summary>Only in logs of releases up to 0.2.0: a copy of a shard goes to another server.</summary>
public sealed record Relocate(uint Shard, uint From, uint To) : PlacementCommand;

/// <summary>Only in logs of releases up to 0.2.0: a shard has the members that it shall have.</summary>
public sealed record Settled(uint Shard) : PlacementCommand;
