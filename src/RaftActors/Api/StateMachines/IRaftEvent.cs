namespace RaftActors;

/// <summary>Something that a command did, for <see cref="IApplyContext.Emit"/>. It is stored like a command.</summary>
public interface IRaftEvent;
