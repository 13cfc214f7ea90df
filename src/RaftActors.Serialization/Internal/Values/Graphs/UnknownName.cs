namespace RaftActors.Internal.Values.Graphs;

/// <summary>The errors for a stored name that the application does not have. Each names the declaration that resolves it.</summary>
internal static class UnknownName
{
    public static NewerVersionNeededException Of(string what, string name) => new(Explain(what, name));

    public static NewerVersionNeededException OfMember(string type, string name) =>
        new($"{Explain($"property '{name}' of {type}", name)} If it was removed, put [RemovedMember(\"{name}\")] on {type}.");

    private static string Explain(string what, string name) =>
        $"This version of the application does not know the {what}. If a newer version wrote it, deploy that version here. "
        + $"If it was renamed, mark it with [FormerName(\"{name}\")].";
}
