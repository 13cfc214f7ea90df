using RaftActors;
using RaftActors.Hosting;

namespace SoakNode;

/// <summary>Sends the tenants' events to the soak's broker.</summary>
public sealed class Publisher(HttpClient broker) : IRaftReader<IBookCommand>
{
    public async Task ReadAsync(AppliedCommand<IBookCommand> applied, LeaderContext leader, CancellationToken cancellationToken)
    {
        foreach ((long page, long number, int place) in applied.Events.OfType<Booked>())
        {
            using HttpResponseMessage response = await broker.PostAsync($"/{page}/{number}/{place}", null, cancellationToken);
            response.EnsureSuccessStatusCode();
        }
    }
}
