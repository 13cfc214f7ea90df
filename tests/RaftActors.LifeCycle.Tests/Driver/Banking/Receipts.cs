using RaftActors.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>What the writers of the <see cref="Bank"/> were told.</summary>
internal sealed class Receipts
{
    // By the number of a transfer.
    private readonly Dictionary<long, string?> _told = [];

    /// <summary>Only a <see cref="DbOutcomeUnknownException"/> leaves open whether it is applied.</summary>
    public static async Task SendAsync(StreamModel model, long number, Func<Task> write)
    {
        model.Begin(number, setsTimer: false);
        try
        {
            await write();
        }
        catch (Exception e) when (e is not DbOutcomeUnknownException)
        {
            model.Refuse(number);
            throw;
        }
    }

    public void Acknowledge(StreamModel model, Bank.Transfer transfer)
    {
        model.Acknowledge(transfer.Number, transfer.Id);
        _told[transfer.Number] = transfer.Receipt;
    }

    /// <summary>The generated values are stored as the writer saw them.</summary>
    public void Verify(Bank.Transfer stored)
    {
        string? told = _told.GetValueOrDefault(stored.Number, stored.Receipt);
        ViolationException.ThrowUnless(
            told == stored.Receipt, "false answer", () => $"{stored.Number} was told '{told}': '{stored.Receipt}'");
    }
}
