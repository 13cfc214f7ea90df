using RaftActors.Bench.Catalog;

switch (args)
{
    case ["node", .. var settings]:
        await BenchmarkNode.RunAsync(settings);
        return 0;
    case [var text] when int.TryParse(text, out int streams) && streams > 0:
        using (CatalogBenchmark benchmark = new(streams))
        {
            return await benchmark.RunAsync() ? 0 : 1;
        }

    default:
        await Console.Error.WriteLineAsync("Pass the number of streams, such as 1000.");
        return 2;
}
