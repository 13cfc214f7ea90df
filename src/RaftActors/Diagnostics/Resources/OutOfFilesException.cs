using RaftActors.Storage;

namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>A state store is refused, because it would take file descriptors that the rest of the process needs.</summary>
internal sealed class OutOfFilesException(string reason) : IOException(reason, Shortages.ProcessOutOfFiles);
