using System.Globalization;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Values of the framework's types, all derived from a command's number. Each must arrive exactly as it was sent.</summary>
internal sealed record Terms(
    decimal Amount, double Rate, float Share, ulong Serial, Guid Order, DateTime Local, DateTimeOffset Placed, TimeSpan Delay, string? Note)
{
    public static Terms Of(long number)
    {
        Random random = new((int)number);
        DateTime date = new(random.NextInt64(TimeSpan.TicksPerDay, DateTime.MaxValue.Ticks - TimeSpan.TicksPerDay));
        return new(
            new decimal(random.Next(), random.Next(), 0, isNegative: random.Next(2) == 0, scale: (byte)random.Next(12)),
            random.NextDouble() * Math.Pow(10, random.Next(-30, 30)),
            random.NextSingle(),
            ulong.MaxValue - (ulong)random.NextInt64(),
            new Guid(Receipt.TextOf(number, 16)),
            DateTime.SpecifyKind(date, random.Next(2) == 0 ? DateTimeKind.Utc : DateTimeKind.Unspecified),
            new DateTimeOffset(date, TimeSpan.FromMinutes(15 * random.Next(-40, 40))),
            TimeSpan.FromTicks(-random.NextInt64()),
            random.GetItems<string?>([null, "", " ü\0\U0001F600\n"], 1)[0]);
    }

    /// <summary>Unlike equality, the text also has a decimal's scale, a date's kind and its offset.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Amount} {Rate:R} {Share:R} {Serial} {Order} {Local:O} {Placed:O} {Delay} {Note ?? "null"}");
}
