using System.Text.Json;
using RaftActors;
using RaftActors.Hosting;

namespace Jobs;

/// <summary>Publishes each dead letter at least once. A file stands in for the broker.</summary>
public sealed class DeadLetterOutbox(IConfiguration configuration) : IRaftReader<IQueueCommand>
{
    public async Task ReadAsync(AppliedCommand<IQueueCommand> applied, LeaderContext leader, CancellationToken cancellationToken)
    {
        foreach (Died died in applied.Events.OfType<Died>())
        {
            string file = $"outbox-{configuration["Raft:NodeId"]}-{leader.Stream.Id}.jsonl";
            string message = JsonSerializer.Serialize(new { Queue = leader.Name, Index = applied.Index.Value, died.Id, died.Error });
            await File.AppendAllLinesAsync(Path.Combine(configuration["Outbox"] ?? ".", file), [message], cancellationToken);
        }
    }
}
