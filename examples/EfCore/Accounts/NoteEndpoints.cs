using System.Security.Claims;
using Microsoft.EntityFrameworkCore;

namespace Accounts;

public static class NoteEndpoints
{
    public static void MapNotes(this IEndpointRouteBuilder app)
    {
        RouteGroupBuilder notes = app.MapGroup("/notes").RequireAuthorization();

        notes.MapGet("/", (ClaimsPrincipal user, AccountsDb db) =>
            db.Notes.Where(note => note.UserId == IdOf(user)).OrderBy(note => note.Id).ToListAsync());

        notes.MapPost("/", async (NewNote request, ClaimsPrincipal user, AccountsDb db) =>
        {
            if (string.IsNullOrWhiteSpace(request.Text))
            {
                return Results.Problem("A note needs a text.", statusCode: StatusCodes.Status400BadRequest);
            }

            Note note = new() { UserId = IdOf(user), Text = request.Text, WrittenAt = DateTimeOffset.UtcNow };
            db.Notes.Add(note);
            await db.SaveChangesAsync();
            return Results.Ok(note);
        });

        notes.MapDelete("/{id}", async (int id, ClaimsPrincipal user, AccountsDb db) =>
        {
            int deleted = await db.Notes.Where(note => note.Id == id && note.UserId == IdOf(user)).ExecuteDeleteAsync();
            return deleted == 0 ? Results.NotFound() : Results.NoContent();
        });
    }

    private static string IdOf(ClaimsPrincipal user) => user.FindFirstValue(ClaimTypes.NameIdentifier)!;

    private sealed record NewNote(string? Text);
}
