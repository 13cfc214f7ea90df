using System.Globalization;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>Compares this build's types with the <see cref="RecordedTypes"/> in a folder of samples, and adds its own to them.</summary>
/// <remarks>
/// Every build that passes is recorded, and every record counts. A step at each release could be forgotten, and the check would then take
/// a type of the running release for a new one, and miss its changes.
/// </remarks>
internal sealed class DeploymentCheck(string folder, FinalizedCodec codec, int version, IEnumerable<Type> events)
{
    private const string Prefix = "types-";

    private const string HowToRecord =
        "Each of these files stands for a build that may be deployed. When the check passes with changed types, it writes the next one: "
        + "commit that to record the release. If a build was never deployed, or no node, log, backup or reader has anything of it any "
        + "more, delete its files. Before your first deployment, that is the whole folder.";

    private const string Header =
        "# The types of a build that may be deployed. StateMachineCheck has written this file: commit it unchanged.";

    private readonly List<(int Number, RecordedTypes Types)> _earlier = [];

    // Where nobody commits what a test writes.
    private static bool IsBuildServer => Array.Exists(
        ["CI", "TF_BUILD", "JENKINS_URL", "TEAMCITY_VERSION"],
        name => Environment.GetEnvironmentVariable(name)?.ToUpperInvariant() is not (null or "" or "FALSE" or "0"));

    /// <exception cref="StateMachineCheckException">A change needs a declaration, or a file is damaged.</exception>
    public async Task CompareAsync()
    {
        foreach ((int number, string file) in Files().OrderDescending())
        {
            try
            {
                _earlier.Add((number, RecordedTypes.Parse(await File.ReadAllLinesAsync(file).ConfigureAwait(false))));
            }
            catch (Exception e) when (e is FormatException or OverflowException or ArgumentException or KeyNotFoundException)
            {
                throw new StateMachineCheckException($"{file} cannot be read: {e.Message}", e);
            }
        }

        string[] open =
        [
            .. from earlier in _earlier
               from finding in DeploymentFindings.Of(codec, version, earlier.Types)
               where finding.Cure is not null
               group (finding.Cure, File: NameOf(earlier.Number)) by finding.Effect into same
               select $"- {same.Key}\n  {same.First().Cure}\n  (compared with {string.Join(", ", same.Select(s => s.File).Distinct())})",
        ];
        if (open.Length > 0)
        {
            throw new StateMachineCheckException(
                $"This build cannot safely be deployed over one that is recorded in {folder}.\n\n"
                + $"{string.Join('\n', open)}\n\n{HowToRecord}");
        }
    }

    /// <summary>Follows the comparison. Writes nothing if these types are recorded already.</summary>
    /// <param name="isInSourceControl">The folder lies beside the test's source file.</param>
    public async Task RecordAsync(bool isInSourceControl)
    {
        BuildSchema own = codec.Schema;
        HashSet<int> emitted = [.. events.Select(type => own.EntryOf(ShapeAnalysis.Definition(type))!.Value)];
        string text = new RecordedTypes(version, Schema.Decode(own.Bytes)!, emitted).Format();
        if (_earlier.Exists(earlier => earlier.Types.Format() == text))
        {
            return;
        }

        IEnumerable<string> notes = _earlier.Take(1).SelectMany(last => DeploymentFindings.Of(codec, version, last.Types)
            .Select(finding => $"# Over {NameOf(last.Number)}: {finding.Effect}"));
        string path = Path.Combine(folder, NameOf(_earlier is [var latest, ..] ? latest.Number + 1 : 1));
        await StoredSample.WriteTextAsync(path, string.Join('\n', [Header, .. notes, text])).ConfigureAwait(false);
        if (isInSourceControl && _earlier.Count > 0 && IsBuildServer)
        {
            throw new StateMachineCheckException(
                $"The types have changed, but {path} is not in source control, so the next build would not be compared with this one. "
                + "Run this test on your own machine, and commit the files that it writes.");
        }
    }

    private static string NameOf(int number) => FormattableString.Invariant($"{Prefix}{number}.txt");

    private IEnumerable<(int Number, string File)> Files() =>
        from file in Directory.GetFiles(folder, $"{Prefix}*.txt")
        select int.TryParse(Path.GetFileNameWithoutExtension(file)[Prefix.Length..], CultureInfo.InvariantCulture, out int number)
            ? (number, file)
            : throw new StateMachineCheckException($"{file} needs a name such as {NameOf(1)}.");
}
