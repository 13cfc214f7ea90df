using WalShipping;
using WalShipping.Demo;

// With "node" this is one member, set up like any application with Akka.Hosting; otherwise the demonstration, which starts three of them.
return args is ["node", .. var settings] ? await ShippingNode.RunAsync(settings) : await ShippingDemo.RunAsync(args);
