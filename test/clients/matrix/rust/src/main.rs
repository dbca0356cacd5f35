//! The driver of etcd-client. drivers.py describes the arguments, the input and the output.

use etcd_client::{Client, Error, WatchOptions};
use std::time::Duration;
use tokio::io::{stdin, AsyncBufReadExt, BufReader};

async fn call(mut client: Client, operation: &str, key: &str) -> Result<(), Error> {
    match operation {
        "put" => client.put(key, "v", None).await.map(drop),
        "get" => client.get("fixed", None).await.map(drop),
        "renew" => client.lease_keep_alive(1).await.map(drop),
        _ => {
            let options = WatchOptions::new().with_start_revision(1);
            let mut stream = client.watch("fixed", Some(options)).await?;
            while let Some(response) = stream.message().await? {
                if !response.events().is_empty() {
                    return Ok(());
                }
            }
            Err(Error::WatchError("no event".into()))
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let endpoints = std::env::args().nth(1).expect("endpoints");
    let client = Client::connect(endpoints.split(',').collect::<Vec<_>>(), None).await?;
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let client = client.clone();
        tokio::spawn(async move {
            let (operation, key) = line.split_once(' ').expect("two words");
            match tokio::time::timeout(Duration::from_secs(5), call(client, operation, key)).await {
                Ok(Ok(())) => println!("{key} ok"),
                Ok(Err(error)) => println!("{key} {:?}", error.to_string()),
                Err(_) => println!("{key} timed out"),
            }
        });
    }
    Ok(())
}
