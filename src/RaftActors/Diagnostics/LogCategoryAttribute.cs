namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The <c>ILogger</c> category of the lines that an internal class writes. Applications filter by it in their settings, so it stays when
/// the class moves to another namespace.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class LogCategoryAttribute(string name) : Attribute
{
    public string Name => name;
}
