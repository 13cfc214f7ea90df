using System.Globalization;

namespace RaftActors.Internal.Operations.State;

/// <summary>What an operator wants done with the bytes of a call. It travels as JSON, and is extend-only.</summary>
/// <param name="Stream">Its name or id.</param>
/// <param name="Action">What to do.</param>
/// <param name="IsSql">False for the state machine's own format.</param>
/// <param name="Milliseconds">The time that it may take.</param>
internal sealed record StateRequest(string Stream, StateAction Action, bool IsSql, long Milliseconds)
{
    /// <summary>The idempotency key of a change.</summary>
    public string Key { get; init; } = "";

    /// <summary>An earlier attempt with this key may have been applied.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>Who asks, in the sender's own words.</summary>
    public string Who { get; init; } = "";

    /// <summary>Another node has chosen this one, which must not pass it on.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>A key starts with its date, which tells a leader whether it would still know an earlier attempt.</summary>
    public static string NewKey(DateTimeOffset now) => $"{now.ToUnixTimeSeconds()}-{Guid.NewGuid():N}";

    /// <summary>In seconds since 1970; null if that is no key.</summary>
    public static long? DateOf(string key) =>
        key.Split('-') is [{ Length: <= 11 } date, var random] && Guid.TryParseExact(random, "N", out _)
        && long.TryParse(date, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds) ? seconds : null;
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum StateAction
{
    Read = 0,
    Preview = 1,
    Change = 2,
}
