namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Some fixtures build their models outside of a context, with these conventions.</summary>
internal sealed class PlainHelpers : RelationalTestHelpers
{
    public override IServiceCollection AddProviderServices(IServiceCollection services) => services.AddEntityFrameworkSqlite();

    public override DbContextOptionsBuilder UseProviderOptions(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseSqlite();
}
