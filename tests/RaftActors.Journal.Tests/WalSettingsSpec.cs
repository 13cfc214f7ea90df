using Akka.Configuration;

namespace RaftActors.Journal.Tests;

[Trait("Tier", "Quick")]
public sealed class WalSettingsSpec
{
    [Theory]
    [InlineData("fsync", "sometimes")]
    [InlineData("segment-size", "100g")]
    [InlineData("replay-filter.mode", "sometimes")]
    public void A_wrong_value_must_be_refused_with_its_key(string key, string value)
    {
        Config config = ConfigurationFactory.ParseString($"directory = data, {key} = {value}")
            .WithFallback(RaftJournal.DefaultConfig().GetConfig(RaftJournal.JournalPluginId));

        Assert.Contains(key, Assert.Throws<ConfigurationException>(() => WalSettings.From(config)).Message, StringComparison.Ordinal);
    }
}
