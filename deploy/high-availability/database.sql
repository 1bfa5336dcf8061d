create role parley login password '${DATABASE_PASSWORD}';
grant parley to current_user;
create database parley owner parley encoding 'UTF8' template template0;
