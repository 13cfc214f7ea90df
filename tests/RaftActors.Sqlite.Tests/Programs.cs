using RaftActors.Sqlite.Tests.Libraries;
using RaftActors.Sqlite.Tests.Limits;
using RaftActors.Sqlite.Tests.StartUp;

namespace RaftActors.Sqlite.Tests;

/// <summary>What this assembly does when a test starts it as a process.</summary>
internal static class Programs
{
    public static Task Main(string[] args)
    {
        OlderSqlite.LoadIfAsked();
        return args switch
        {
            [nameof(MeterProgram), .. var rest] => MeterProgram.RunAsync(rest),
            [nameof(WalResetRace), var folder] => Console.Out.WriteLineAsync(WalResetRace.Run(folder)),
            [nameof(ComputedIndexSpec), var folder, var sql] => Console.Out.WriteLineAsync(ComputedIndexSpec.ApplyAndCount(folder, sql)),
            [nameof(ChoiceOfHostSpec)] => ChoiceOfHostSpec.RunProgramAsync(),
            _ => ShopProgram.RunAsync(args),
        };
    }
}
