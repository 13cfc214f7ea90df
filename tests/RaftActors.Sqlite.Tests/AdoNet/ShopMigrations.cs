using FluentMigrator;

namespace RaftActors.Sqlite.Tests.AdoNet;

/// <summary>Migrations for FluentMigrator, which finds only public classes. Neither can be applied twice.</summary>
public static class ShopMigrations
{
    [Migration(1)]
    public sealed class AddProducts : AutoReversingMigration
    {
        public override void Up()
        {
            Create.Table("Product").WithColumn("Id").AsInt32().PrimaryKey().Identity().WithColumn("Name").AsString().NotNullable();
            Insert.IntoTable("Product").Row(new { Name = "nail" });
        }
    }

    [Migration(2, TransactionBehavior.None)]
    public sealed class AddPrices : ForwardOnlyMigration
    {
        public override void Up()
        {
            if (Schema.Table("Product").Column("Name").Exists())
            {
                Alter.Table("Product").AddColumn("Price").AsInt32().NotNullable().WithDefaultValue(3);
                Create.Index().OnTable("Product").OnColumn("Name").Unique();
            }
        }
    }
}
