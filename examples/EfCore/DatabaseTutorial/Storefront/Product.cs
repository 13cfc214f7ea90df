namespace Storefront;

public class Product
{
    public int Id { get; set; }

    public required string Name { get; set; }

    public int Stock { get; set; }
}
