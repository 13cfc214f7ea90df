namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Looks at the application's objects at moments that it has not planned for.</summary>
internal static class Inspection
{
    /// <summary>
    /// Returns the default if that fails, which proves nothing: Save may throw before the first version raise, a service may need a scope,
    /// and another thread may be changing a shared collection.
    /// </summary>
    public static T? Attempt<T>(Func<T?> inspect)
    {
        try
        {
            return inspect();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return default;
        }
    }
}
