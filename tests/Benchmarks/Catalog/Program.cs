using System.Runtime.InteropServices;
using RaftActors.Bench.Catalog;

switch (args)
{
    case ["node", .. var settings]:
        await BenchmarkNode.RunAsync(settings);
        return 0;
    case [var text] when int.TryParse(text, out int streams) && streams > 0:
        // A signal ends the run in order, so that no overloaded node outlives it.
        TaskCompletionSource<bool> interrupted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using (PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt))
        using (PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt))
        using (CatalogBenchmark benchmark = new(streams))
        {
            return await await Task.WhenAny(benchmark.RunAsync(), interrupted.Task) ? 0 : 1;
        }

        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            interrupted.TrySetResult(false);
        }

    default:
        await Console.Error.WriteLineAsync("Pass the number of streams, such as 1000.");
        return 2;
}
