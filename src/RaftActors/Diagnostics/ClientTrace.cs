using System.Diagnostics;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// A remote client tells a member which span of its own a command belongs to, right before it sends that. In a message of its own:
/// <see cref="Propose"/> stays as every version knows it, and a member that does not know this one loses the way to a span and nothing else.
/// </summary>
/// <param name="Command">The command.</param>
/// <param name="Span">The client's span.</param>
internal sealed record ClientTrace(SessionSerial Command, ActivityContext Span);
