using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Storefront.Pages;

[Authorize]
public class IndexModel(ShopDb db) : PageModel
{
    [TempData]
    public string? Message { get; set; }

    public IReadOnlyList<Product> Products { get; private set; } = [];

    public IReadOnlyList<Order> Orders { get; private set; } = [];

    private string Customer => User.Identity!.Name!;

    public async Task OnGetAsync()
    {
        Products = await db.Products.OrderBy(product => product.Id).ToListAsync();
        Orders = await db.Orders.Where(order => order.Customer == Customer).Include(order => order.Product)
            .OrderByDescending(order => order.Id).Take(10).ToListAsync();
    }

    public async Task<IActionResult> OnPostAsync(int productId)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        if (await db.Products.FindAsync(productId) is not { Stock: > 0 } product)
        {
            Message = "That is sold out.";
            return RedirectToPage();
        }

        product.Stock--;
        db.Orders.Add(new Order { Customer = Customer, Product = product });
        await db.SaveChangesAsync();
        await transaction.CommitAsync();
        Message = "Thank you for your order.";
        return RedirectToPage();
    }
}
