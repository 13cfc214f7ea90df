using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

// DCF's parameters by their names. What they are here is in DcfParams.
public sealed partial class Dcf
{
    private ImmutableSortedDictionary<string, string> _params = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    private string DataPath => Path.GetFullPath(ConfiguredDataPath);

    private string ConfiguredDataPath => _params.GetValueOrDefault(DcfParams.DataPath, _options.DataPath);

    private IReadOnlyList<int> MajorityGroups => _params.TryGetValue(DcfParams.MajorityGroups, out string? groups) ? DcfParams.GroupsOf(groups) : _options.MajorityGroups;

    /// <summary>
    /// Sets a parameter by DCF's name (<c>dcf_set_param</c>): <c>ELECTION_TIMEOUT</c>, <c>RUN_MODE</c>, <c>DATA_PATH</c> and so on, in
    /// DCF's units. Before the start it takes precedence over <see cref="DcfOptions"/>. A running node accepts only parameters that may
    /// change at run time, and applies them to all its streams until it stops. Parameters belong to this node, so set them on every node;
    /// only <c>MAJORITY_GROUPS</c> on a running node applies to the whole cluster.
    /// </summary>
    /// <param name="name">The name, in capitals.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="DcfConfigurationException">
    /// The name is unknown or is not supported, the value is not allowed, or it could only be set before the start. The message says what
    /// is allowed; nothing is changed.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has stopped.</exception>
    public async Task SetParamAsync(string name, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        DcfParam param = DcfParams.Find(name);
        string kept = param.Parse(value) ?? throw new DcfConfigurationException($"{name} is \"{value}\". Allowed: {param.Allowed}.");
        switch ((State)_state)
        {
            case State.Stopped:
                throw new InvalidOperationException("The node has stopped.");
            case State.New:
                break;
            case State.Started when name == DcfParams.MajorityGroups:
                foreach (StreamId stream in Streams)
                {
                    DcfAdminResult result = await SetMajorityGroupsAsync(stream, DcfParams.GroupsOf(kept), cancellationToken: cancellationToken).ConfigureAwait(false);
                    if (!result.Success)
                    {
                        throw new DcfConfigurationException($"{name} could not be set for stream {stream}: {result.Reason}");
                    }
                }

                break;
            case State.Started when name == DcfParams.LogLevel:
                SetLogLevel(Logging.LogLevelFor(DcfLogLevel.ToAkka(kept)));
                break;
            case State.Started when param.IsReadLater:
                break;
            case State.Started when param.Tune is { } tune:
                await Task.WhenAll(_streams.Values.Select(s => s.TuneAsync(tune(kept), cancellationToken))).ConfigureAwait(false);
                break;
            default:
                throw new DcfConfigurationException($"{name} can only be set before the start.");
        }

        ImmutableInterlocked.Update(ref _params, (all, set) => all.SetItem(set.name, set.kept), (name, kept));
    }

    /// <summary>The value of a parameter that is in force (<c>dcf_get_param</c>), in DCF's units. Of a password, only whether it is set.</summary>
    /// <param name="name">The name, in capitals.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="DcfConfigurationException">The name is unknown or is not supported.</exception>
    public async Task<string> GetParamAsync(string name, CancellationToken cancellationToken = default)
    {
        DcfParam param = DcfParams.Find(name);
        RaftStream? stream = _streams.IsEmpty ? null : _streams[Streams[0]];
        switch (name)
        {
            case var _ when param.IsSecret:
                return _params.ContainsKey(name) ? "******" : string.Empty;
            case DcfParams.DataPath:
                return DataPath;
            case DcfParams.MajorityGroups:
                return string.Join(',', stream is null ? MajorityGroups : (await stream.GetStatusAsync(cancellationToken).ConfigureAwait(false)).Membership.Quorum.RequiredGroups);
            default:
                string? set = _params.GetValueOrDefault(name);
                string? tuned = stream is null ? null : param.Tuned(stream.Tuning);

                // What was set says more than what came of it, unless a stream was tuned in another way since.
                return set is not null && (tuned is null || tuned == param.Tuned(param.Tune!(set)))
                    ? set
                    : tuned ?? param.Read((_system?.Settings.Config ?? OwnConfig()).WithFallback(RaftSettings.Reference()));
        }
    }

    private void SetLogLevel(LogLevel level)
    {
        System.EventStream.SetLogLevel(level);
        if (level < Logging.LogLevelFor(System.Settings.LogLevel))
        {
            // Akka's loggers look at the level once, when they are made.
            LogLines.LevelComesLate(Logging.GetLogger(System, typeof(Dcf)), DcfParams.LogLevel, System.Settings.LogLevel);
        }
    }

    /// <summary>Of a parameter that the node itself goes by.</summary>
    private string OwnParam(string name) => _params.GetValueOrDefault(name) ?? DcfParams.Find(name).Read(Config.Empty);

    private PacingThresholds Thresholds()
    {
        return new PacingThresholds(Value(DcfParams.CpuThreshold), Value(DcfParams.QueueThreshold), Value(DcfParams.DiskThreshold));

        long Value(string name) => DcfParams.Number(OwnParam(name));
    }

    /// <summary>Everything but the address: parameters, then <see cref="DcfOptions.FlowControl"/>, then <see cref="DcfOptions.Config"/>.</summary>
    private Config OwnConfig()
    {
        Config behind = _options.FlowControl?.ToConfig() is { } flow
            ? (_options.Config is { } own ? flow.WithFallback(own) : flow)
            : _options.Config ?? Config.Empty;
        StringBuilder text = new();
        foreach ((string name, string value) in _params)
        {
            // In the order of their names, so that HEARTBEAT_INTERVAL stands behind what ELECTION_TIMEOUT says of it.
            text.AppendLine(DcfParams.Find(name).ToSettings(value, behind.WithFallback(RaftSettings.Reference())));
        }

        return text.Length == 0 ? behind : ConfigurationFactory.ParseString(text.ToString()).WithFallback(behind);
    }
}
