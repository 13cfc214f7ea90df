using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RaftActors.Internal.Configuration;

/// <summary>Finds keys that nobody reads. The keys of reference.conf are the only ones there are.</summary>
internal static class SettingsKeys
{
    // Sections whose keys are the user's or Akka's, not ours.
    private static readonly HashSet<string> OpenSections = ["raft-actors.nodes", "raft-actors.dispatchers", "raft-actors.mailboxes"];

    // Sections of packages that stand beside this one; they warn of unknown keys, or refuse them.
    private static readonly HashSet<string> ForeignSections = ["raft-actors.journal.wal", "raft-actors.snapshot-store", "raft-actors.transport"];

    private static readonly string[] StreamKeys = ["id", "name", "state-machine", "settings", "join", "quorum", "members"];

    /// <exception cref="RaftConfigurationException">A key of <paramref name="config"/> is not in <paramref name="reference"/>.</exception>
    public static void Check(Config config, Config reference, string section)
    {
        Dictionary<string, HoconValue> known = Keys(reference);
        foreach ((string key, HoconValue value) in Keys(config))
        {
            string path = $"{section}.{key}";
            if (ForeignSections.Contains(path))
            {
                continue;
            }

            if (!known.TryGetValue(key, out HoconValue? standard))
            {
                throw Unknown(path, key, known.Keys);
            }

            if (standard.IsObject())
            {
                MustBeSection(value, path, "must be a section { ... }");
                if (!OpenSections.Contains(path))
                {
                    Check(config.GetConfig(key), reference.GetConfig(key), path);
                }
            }
        }
    }

    /// <summary>Checks the keys of one element of <c>raft-actors.streams</c>.</summary>
    public static void CheckStream(Config stream, Config streamDefaults, string path)
    {
        foreach ((string key, HoconValue _) in Keys(stream))
        {
            if (!StreamKeys.Contains(key))
            {
                throw Unknown($"{path}.{key}", key, StreamKeys);
            }
        }

        if (stream.HasPath("settings"))
        {
            MustBeSection(stream.GetValue("settings"), $"{path}.settings", "must be a section { client-timeout = 9s, ... } with settings of raft-actors.stream-defaults");
            Check(stream.GetConfig("settings"), streamDefaults, $"{path}.settings");
        }
    }

    /// <exception cref="RaftConfigurationException">It is a text or a list.</exception>
    public static void MustBeSection(HoconValue value, string path, string allowed)
    {
        if (!value.IsObject())
        {
            throw new RaftConfigurationException(path, value.ToString(), allowed);
        }
    }

    public static Dictionary<string, HoconValue> Keys(Config? config)
    {
        Dictionary<string, HoconValue> keys = [];
        if (config is null || config.IsEmpty)
        {
            return keys;
        }

        foreach ((string key, HoconValue value) in config.AsEnumerable())
        {
            keys.TryAdd(key.Trim('"'), value);
        }

        return keys;
    }

    /// <summary>The elements of a list; null when it is none. Akka does not take <c>[]</c> for a list, and <c>[ ]</c> has an element of white space.</summary>
    public static IReadOnlyList<HoconValue>? Elements(HoconValue? value)
    {
        if (value is null)
        {
            return null;
        }

        if (value.IsArray())
        {
            return [.. value.GetArray().Where(e => !e.IsEmpty && !(e.IsString() && string.IsNullOrWhiteSpace(e.GetString())))];
        }

        return value.Values.All(v => v is HoconArray { Count: 0 }) ? [] : null;
    }

    private static RaftConfigurationException Unknown(string path, string key, IEnumerable<string> known)
    {
        string lower = key.ToLowerInvariant();
        string nearest = known.Order(StringComparer.Ordinal).MinBy(k => k == lower ? -1 : k.Contains(lower, StringComparison.Ordinal) ? 0 : Distance(k, lower)) ?? string.Empty;
        return new RaftConfigurationException(path, null, $"there is no such setting; the nearest is '{path[..^key.Length]}{nearest}'");
    }

    // Levenshtein: how many letters to change, add or drop.
    public static int Distance(string a, string b)
    {
        int[] row = Enumerable.Range(0, b.Length + 1).ToArray();
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int change = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(change, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[b.Length];
    }
}
