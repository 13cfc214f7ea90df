using Microsoft.EntityFrameworkCore.Metadata;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

internal static class ModelBuilderExtensions
{
    /// <summary>Each change of a row is then followed by a <c>SELECT</c>, which sees what a trigger has written.</summary>
    public static void AvoidReturningClause(this ModelBuilder modelBuilder)
    {
        foreach (IMutableEntityType type in modelBuilder.Model.GetEntityTypes())
        {
            type.UseSqlReturningClause(false);
        }
    }
}
