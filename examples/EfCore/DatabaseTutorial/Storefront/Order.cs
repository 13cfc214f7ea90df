using Microsoft.EntityFrameworkCore;

namespace Storefront;

[Index(nameof(Customer))]
[Index(nameof(IsShipped))]
public class Order
{
    public int Id { get; set; }

    public required string Customer { get; set; }

    public int ProductId { get; set; }

    public Product Product { get; set; } = null!;

    public bool IsShipped { get; set; }
}
