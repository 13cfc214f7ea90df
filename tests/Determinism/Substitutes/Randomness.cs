using System.Security.Cryptography;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Random numbers, names and GUIDs from the seed.</summary>
[Replaces(typeof(Random), typeof(Guid), typeof(RandomNumberGenerator), typeof(Path), "Akka.Util.ThreadLocalRandom")]
public static class Randomness
{
    private static readonly OfCurrentRun Source = new();

    public static Random Shared() => Source;

    public static Random Current() => Source;

    public static Random NewRandom() => Source;

    public static Guid NewGuid() => new(GetBytes(16));

    public static int GetInt32(int from, int to) => Source.Next(from, to);

    public static string GetRandomFileName() => Convert.ToHexStringLower(GetBytes(6));

    public static byte[] GetBytes(int count)
    {
        byte[] bytes = new byte[count];
        Source.NextBytes(bytes);
        return bytes;
    }

    // It has no state, so a static field may keep it from one run to the next. The other methods of Random call these.
    private sealed class OfCurrentRun() : Random(0)
    {
        public override int Next() => EventLoop.Current.Random.Next();

        public override int Next(int minValue, int maxValue) => EventLoop.Current.Random.Next(minValue, maxValue);

        public override void NextBytes(byte[] buffer) => EventLoop.Current.Random.NextBytes(buffer);

        protected override double Sample() => EventLoop.Current.Random.NextDouble();
    }
}
