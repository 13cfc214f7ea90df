namespace RaftActors.EntityFrameworkCore.Tests;

/// <summary>The suites call <c>UseInternalServiceProvider</c>, with a container that has our services. An application's has not.</summary>
public sealed class InternalServicesSpec
{
    [Fact]
    public void Container_without_our_services_must_be_refused()
    {
        using ServiceProvider plain = new ServiceCollection().AddEntityFrameworkSqlite().BuildServiceProvider();
        DbContextOptions options = new DbContextOptionsBuilder().UseRaft("app").UseInternalServiceProvider(plain).Options;

        InvalidOperationException refusal = Assert.Throws<InvalidOperationException>(() => new DbContext(options).Database.EnsureCreated());
        Assert.Contains("UseInternalServiceProvider", refusal.Message);
    }
}
