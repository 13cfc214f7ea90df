using System.Net;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>A browser at the tutorial's shop. Each request, also that of a redirect, goes to the next of the servers.</summary>
internal sealed partial class Shopper(string name, params string[] servers) : IDisposable
{
    // Cookies do not depend on the port, so all servers get them, as behind a load balancer.
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false });
    private string _token = "";
    private int _requests;

    public string[] Servers { get; set; } = servers;

    /// <summary>Registers, logs in again, and buys until the hammers are sold out. Returns all answers, without their tokens.</summary>
    public async Task<List<string>> VisitAsync() =>
    [
        await GetAsync("/"),
        await EnterAsync("Register", "short"),
        await EnterAsync("Register"),
        await PostAsync("/Account?handler=Logout"),
        await EnterAsync("Register"),
        await EnterAsync("Login", "Wrong-horse-7"),
        await EnterAsync("Login"),
        await OrderAndAwaitShipmentAsync(1),
        await OrderAndAwaitShipmentAsync(2),
        await OrderAndAwaitShipmentAsync(1),
        await OrderAndAwaitShipmentAsync(1),
        await SendAsync(HttpMethod.Post, "/", new() { ["productId"] = "2" }),
    ];

    public Task<string> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    public async Task<string> EnterAsync(string handler, string password = "Correct-horse-7")
    {
        await GetAsync("/Account");
        return await PostAsync($"/Account?handler={handler}", ("Name", name), ("Password", password));
    }

    public Task<string> OrderAsync(int product) => PostAsync("/", ("productId", $"{product}"));

    public async Task<string> OrderAndAwaitShipmentAsync(int product)
    {
        // The list of orders shows whether the job has been quicker than this request.
        string answer = (await OrderAsync(product)).Split("<ul>")[0];
        return answer + await Poll.UntilAsync(() => GetAsync("/"), page => !page.Contains(", open"));
    }

    public void Dispose() => _http.Dispose();

    [GeneratedRegex("(?<=__RequestVerificationToken\" type=\"hidden\" value=\")[^\"]*")]
    private static partial Regex Token();

    private Task<string> PostAsync(string path, params (string Name, string Value)[] fields) =>
        SendAsync(HttpMethod.Post, path, fields.Append(("__RequestVerificationToken", _token)).ToDictionary());

    private async Task<string> SendAsync(HttpMethod method, string path, Dictionary<string, string>? form)
    {
        using HttpRequestMessage request = new(method, Servers[_requests++ % Servers.Length] + path);
        request.Content = form is null ? null : new FormUrlEncodedContent(form);
        using HttpResponseMessage response = await _http.SendAsync(request);
        if (response is { StatusCode: HttpStatusCode.Found, Headers.Location: { } next })
        {
            return $"302 {await GetAsync(new Uri(request.RequestUri!, next).PathAndQuery)}";
        }

        string page = await response.Content.ReadAsStringAsync();
        _token = Token().Match(page) is { Success: true } token ? token.Value : _token;
        return $"{(int)response.StatusCode} {Token().Replace(page, "")}";
    }
}
