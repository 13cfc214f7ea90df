// The counter of the README, in a database.
//
//   DatabaseCounter --urls URL --Etcd http://HOST:PORT
//   DatabaseCounter --urls URL --PostgreSql CONNECTION-STRING
using Peers;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
using ICounter counter = (builder.Configuration["Etcd"], builder.Configuration["PostgreSql"]) switch
{
    ({ } member, null) => new EtcdCounter(member),
    (null, { } primary) => await PostgreSqlCounter.CreateAsync(primary),
    _ => throw new ArgumentException("Pass either --Etcd or --PostgreSql."),
};

WebApplication app = builder.Build();
app.MapPost("/add/{amount}", counter.AddAsync);
app.MapGet("/", counter.TotalAsync);
app.MapPost("/append/{amount}", counter.AppendAsync);
app.MapGet("/appended", counter.AppendedAsync);
await app.RunAsync();
