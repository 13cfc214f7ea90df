using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;

namespace Storefront.Pages;

public class AccountModel(SignInManager<IdentityUser> signIn) : PageModel
{
    [BindProperty]
    public string Name { get; set; } = "";

    [BindProperty]
    [DataType(DataType.Password)]
    public string Password { get; set; } = "";

    public async Task<IActionResult> OnPostRegisterAsync()
    {
        if (ModelState.IsValid)
        {
            foreach (IdentityError error in (await signIn.UserManager.CreateAsync(new IdentityUser(Name), Password)).Errors)
            {
                ModelState.AddModelError("", error.Description);
            }
        }

        return await OnPostLoginAsync();
    }

    public async Task<IActionResult> OnPostLoginAsync()
    {
        if (ModelState.IsValid && !(await signIn.PasswordSignInAsync(Name, Password, isPersistent: true, lockoutOnFailure: true)).Succeeded)
        {
            ModelState.AddModelError("", "The name or the password is wrong.");
        }

        return ModelState.IsValid ? RedirectToPage("Index") : Page();
    }

    public async Task<IActionResult> OnPostLogoutAsync()
    {
        await signIn.SignOutAsync();
        return RedirectToPage();
    }
}
