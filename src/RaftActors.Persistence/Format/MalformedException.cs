using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Persistence.Format;

/// <summary>Bytes are not of this package's format. Unlike the exception of a damaged store, it rejects a command.</summary>
[SuppressMessage("Design", "CA1064", Justification = "Callers see it as its public base class.")]
internal sealed class MalformedException(string message, Exception? cause = null) : FormatException(message, cause);
