using System.CommandLine;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>The command line of <c>./build.sh soak</c>.</summary>
internal static class SoakCommand
{
    public static Command Create()
    {
        Option<int> minutes = Number("--minutes", "How long the load runs.", 60, 1, 7 * 24 * 60);
        Option<int> rate = Number("--rate", "Writes a second. Together they have 600 kB.", 60, 10, 600);
        Option<int> faults = Number("--fault-seconds", "The time from one fault to the next.", 180, 10, 24 * 60 * 60);
        Option<int> seed = Number("--seed", "Chooses the faults.", 1, 0, int.MaxValue);
        Option<FileInfo> service = new Option<FileInfo>("--service") { Description = "SoakNode.dll", Required = true }.AcceptExistingOnly();
        Option<string> folder = new("--out") { Description = "Where the results go.", DefaultValueFactory = _ => "artifacts/soak" };
        Command command = new("soak", "Loads three real processes under faults, checks their data, and reports what grows.")
        {
            minutes, rate, faults, seed, service, folder,
        };
        command.SetAction(async (parsed, _) =>
        {
            if (!OperatingSystem.IsLinux())
            {
                await Console.Error.WriteLineAsync("The soak needs Linux, because it sends signals and reads /proc.");
                return 2;
            }

            using SoakRun run = new(new SoakOptions(
                TimeSpan.FromMinutes(parsed.GetValue(minutes)),
                parsed.GetValue(rate),
                TimeSpan.FromSeconds(parsed.GetValue(faults)),
                parsed.GetValue(seed),
                parsed.GetValue(service)!.FullName,
                Directory.CreateDirectory(parsed.GetValue(folder)!).FullName));
            return await run.RunAsync() ? 0 : 1;
        });
        return command;
    }

    private static Option<int> Number(string name, string description, int usual, int min, int max) => new(name)
    {
        Description = description,
        DefaultValueFactory = _ => usual,
        CustomParser = result =>
        {
            if (!int.TryParse(result.Tokens[0].Value, out int value) || value < min || value > max)
            {
                result.AddError($"{name} is '{result.Tokens[0].Value}', and must be a whole number from {min} to {max}.");
            }

            return value;
        },
    };
}
