namespace Accounts;

public class Note
{
    public int Id { get; set; }

    public required string UserId { get; set; }

    public required string Text { get; set; }

    public DateTimeOffset WrittenAt { get; set; }
}
