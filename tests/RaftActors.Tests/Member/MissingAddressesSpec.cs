using RaftActors.Internal.Members;
using Xunit;

namespace RaftActors.Tests.Members;

[Trait("Tier", "Quick")]
public sealed class MissingAddressesSpec
{
    [Fact]
    public void What_all_streams_notice_at_once_is_logged_once_for_each_address()
    {
        MissingAddresses missing = new(TimeSpan.FromSeconds(10));
        TimeSpan now = TimeSpan.FromSeconds(1);

        Assert.Equal(1, Enumerable.Range(0, 1000).Count(_ => missing.MayLog("host3:4251", now)));
        Assert.True(missing.MayLog("host2:4251", now));
        Assert.False(missing.MayLog("host3:4251", now + TimeSpan.FromSeconds(9)));
        Assert.True(missing.MayLog("host3:4251", now + TimeSpan.FromSeconds(10)));
        Assert.False(missing.MayLog("host3:4251", now + TimeSpan.FromSeconds(11)));
    }
}
